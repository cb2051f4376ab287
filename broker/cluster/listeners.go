package cluster

import "github.com/fitzwire/fitz/broker/cluster/link"

// This file keeps a follower's client from a weaker listener of the leader (CL-19). Nodes differ while
// they are reconfigured one by one, and a listed listener's name is only its position.

// checkListener returns a *link.Rejection unless this node's listener can stand in for the follower's.
func (n *Node) checkListener(client *link.Client) error {
	const remedy = "all nodes need the same listeners"
	own, found := n.front.Listener(client.Listener)
	if !found {
		return reject("node %q has no listener %.64q; %s", n.config.Node, client.Listener, remedy)
	}
	if client.Policy == nil {
		return reject("the relay does not describe its listener %.64q", client.Listener)
	}
	if err := link.PolicyOf(own).Meets(*client.Policy); err != nil {
		return reject("listener %q of the leader %q %v; %s", own.Name, n.config.Node, err, remedy)
	}
	return nil
}

// warnRejected logs a rejected relay, on the leader and on the follower.
func (n *Node) warnRejected(other, listener string, why error) {
	if n.relayLog.mayLog(other + " " + why.Error()) {
		n.log.Warn("relayed client rejected", "node", other, "listener", listener, "error", why)
	}
}
