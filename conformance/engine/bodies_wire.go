package engine

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/conformance/rawpeer"
	"github.com/fitzwire/fitz/conformance/scenario"
	"github.com/fitzwire/fitz/conformance/trace"
)

// enqueueLarge sends a raw peer's messages with padded bodies, and waits for the reply. It uses a
// session of its own, because the peer has not negotiated transfers.
func (x *exec) enqueueLarge(ctx context.Context, message string, args map[string]any) (running, error) {
	token, err := x.credentials(false, "")
	if err != nil {
		return running{}, err
	}
	p, err := rawpeer.Dial(ctx, x.spec, rawpeer.Options{
		Name: "bodies", Transport: x.cell.Transport, Address: x.address(scenario.DefaultBroker, x.cell.Transport), Token: token,
		Negotiate: true, Want: []string{"lifecycle", "transfer"}, AutoPong: true,
	})
	if err != nil {
		return running{}, x.refused(ctx, err)
	}
	defer p.Close()
	var files []any
	args = sentBodies[message].replace(args, func(body any) any {
		id, failure := x.upload(ctx, p, args["route"], []byte(textOf(x.bodies.padText(body))))
		files = append(files, map[string]any{"index": len(files), "is_body": true, "id": id, "size": x.bodies.size})
		err = errors.Join(err, failure)
		return ""
	}).(map[string]any)
	if err != nil {
		return running{}, err
	}
	args["files"] = files
	reply, err := p.Do(ctx, message, wire(args))
	return running{ended: new(replied(x.spec, reply))}, encoding(err)
}

// upload stores a file and returns its ID.
func (x *exec) upload(ctx context.Context, p *rawpeer.Peer, route any, data []byte) (any, error) {
	ask := func(message string, v oracle.Value) (oracle.Value, error) {
		reply, err := p.Do(ctx, message, v)
		if err == nil && reply.Form == oracle.Refusal {
			err = failed(ReasonBody, "%s of a padded body: %s", message, replied(x.spec, reply))
		}
		return reply.Value, err
	}
	file, err := ask("attachment.create", oracle.Value{"route": route, "pipe": false})
	size := int(x.spec.Bound("attachment_block_bytes"))
	for n := 0; err == nil && n*size <= len(data); n++ { // the last block is short, or empty
		block := data[n*size : min((n+1)*size, len(data))]
		crc := crc32.Update(uint32(n), crc32.IEEETable, block)
		_, err = ask("attachment.write", oracle.Value{"key": file["key"], "block": n, "crc": uint64(crc), "data": block})
	}
	return file["id"], err
}

// mainSession returns the link's latest open connection that has moved no blocks, or 0 if there is
// none.
func (l *link) mainSession() int {
	open := l.Open()
	for _, e := range l.Trace().Entries() {
		if e.Kind == trace.Frame && (e.Message == "attachment.create" || e.Message == "attachment.read") {
			open = slices.DeleteFunc(open, func(conn int) bool { return conn == e.Conn })
		}
	}
	return slices.Max(append(open, 0))
}
