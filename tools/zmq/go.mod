module github.com/fitzwire/fitz/tools/zmq

go 1.27.0

require golang.org/x/crypto v0.62.0

require golang.org/x/sys v0.51.0 // indirect
