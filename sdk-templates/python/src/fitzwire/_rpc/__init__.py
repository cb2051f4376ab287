"""Calls and their workers."""
