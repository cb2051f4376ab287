"""Queues: consumers, their jobs, and outboxes."""
