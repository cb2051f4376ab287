package config

type kubernetesCommand struct {
	Prepare Release `cmd:"" help:"Check that a release of the Helm chart fits the nodes and volumes that exist, and create its missing Secrets. It never updates one. The chart runs it in a pod, with the first node's configuration."`
}

// Release describes an installation of the Helm chart.
type Release struct {
	Name string `arg:"" help:"The name of the StatefulSet, with which the names of its pods and Secrets begin."`

	AdminURLs          []string `name:"node-admin-urls" placeholder:"URL" help:"The admin listeners of the nodes that may be running."`
	TokensSecret       string   `name:"tokens-secret" placeholder:"NAME" help:"An existing Secret with the tokens. Without it, NAME-tokens is created."`
	CertificatesSecret string   `name:"certificates-secret" placeholder:"NAME" help:"An existing Secret with the nodes' certificates. Without it, a cluster gets NAME-certificates and NAME-ca."`
	FilesSecret        string   `name:"files-secret" placeholder:"NAME" help:"An existing Secret with the files that the configuration names."`
	FilesKeys          []string `name:"files-keys" placeholder:"NAME" help:"The keys that this Secret must have."`
	ConnectFamily      string   `name:"connect-family" placeholder:"NAME" help:"Also create NAME-connect, with a JWT for fitz-connect that has this tenant claim."`
	Resizing           bool     `name:"resizing" help:"Allow a change between three and five nodes."`
	GraceSeconds       uint32   `name:"grace-seconds" placeholder:"NUMBER" help:"The pods' termination grace period, which must outlast a drain."`
	ServiceAccountDir  string   `name:"service-account-dir" type:"file" completes:"files" placeholder:"DIR" default:"/var/run/secrets/kubernetes.io/serviceaccount" help:"The directory with the service account's token, ca.crt and namespace."`
}
