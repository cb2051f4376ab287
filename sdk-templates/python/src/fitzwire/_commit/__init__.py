"""Commits, which span keyspaces, streams and queues."""
