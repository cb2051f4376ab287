package main

import sdksource "github.com/fitzwire/fitz/sdk-templates/go"

func init() { sdksource.RequireCurrentCopy() }
