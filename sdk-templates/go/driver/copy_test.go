package driver

import sdksource "github.com/fitzwire/fitz/sdk-templates/go"

func init() { sdksource.RequireCurrentCopy() }
