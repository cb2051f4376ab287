"""What every layer uses: time, codecs, patterns, errors and telemetry. It knows no connection."""
