package history

// largestFirst is a heap of the queues with records, so that an eviction does not visit them all.
type largestFirst []*queueRecords

func (h largestFirst) Len() int { return len(h) }

func (h largestFirst) Less(i, j int) bool {
	return h[i].count > h[j].count || h[i].count == h[j].count && h[i].path < h[j].path
}

func (h largestFirst) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i, j
}

func (h *largestFirst) Push(x any) {
	own := x.(*queueRecords)
	own.position = len(*h)
	*h = append(*h, own)
}

func (h *largestFirst) Pop() any {
	last := len(*h) - 1
	own := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return own
}

// largest returns the queue with the most records. There must be a record.
func (x *Index) largest() (path string, most *queueRecords) { return x.byCount[0].path, x.byCount[0] }
