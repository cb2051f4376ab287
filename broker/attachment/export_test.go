package attachment

// QueuedBytes returns the charge for the blocks that wait for the disk.
func (d *Domain) QueuedBytes() int64 { return d.queued.Used() }
