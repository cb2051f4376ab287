// Package token is "fitz token", whose commands create, inspect, check and revoke JWTs.
package token

// Commands are the commands of "fitz token".
type Commands struct {
	Mint        mintCmd        `cmd:"" help:"Create a JWT for development."`
	Inspect     inspectCmd     `cmd:"" help:"Show a JWT's claims, and optionally verify it."`
	Check       checkCmd       `cmd:"" help:"Say whether a JWT permits an action on a route, and which permission is missing."`
	Revoke      revokeCmd      `cmd:"" help:"Close the sessions of a subject or of one JWT, and keep it out."`
	Unrevoke    unrevokeCmd    `cmd:"" help:"Undo a revocation."`
	Revocations revocationsCmd `cmd:"" help:"List the revoked subjects and token ids."`
}
