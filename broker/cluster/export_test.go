package cluster

// HandOver is what POST /v1/cluster/handover calls.
func (n *Node) HandOver(name string) (string, error) { return n.handOver(name) }
