"""Attachments and large bodies, and the second session that carries them."""
