apiVersion: v2
name: fitz
description: The Fitz broker, as one node or a cluster of three or five
type: application
version: 0.6.0
kubeVersion: ">=1.27.0-0"
