"""What the writes of KV, streams, queues and commits share."""
