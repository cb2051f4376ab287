package releases

// BrokerProfile is the CPU profile that guides the compiler in a release's fitzd, relative to the root
// of the source tree. It is not named default.pgo, with which every build of fitzd would compile all
// packages a second time.
const BrokerProfile = "broker/cmd/fitzd/release.pgo"
