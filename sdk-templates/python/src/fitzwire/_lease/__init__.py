"""Leases, and their inventory."""
