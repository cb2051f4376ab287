"""The connection: sessions, requests, registrations and flow control. It knows domains only as services."""
