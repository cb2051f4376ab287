// Command fitz-connect moves messages between Fitz queues and other systems.
package main

import (
	"github.com/fitzwire/fitz/tools/connect/internal/amqp"
	"github.com/fitzwire/fitz/tools/connect/internal/cli"
	"github.com/fitzwire/fitz/tools/connect/internal/kafka"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/mqtt"
	"github.com/fitzwire/fitz/tools/connect/internal/nats"
	"github.com/fitzwire/fitz/tools/connect/internal/redis"
	"github.com/fitzwire/fitz/tools/connect/internal/webhook"
	"github.com/fitzwire/fitz/tools/connect/internal/zeromq"
)

var kinds = []kind.Kind{
	webhook.Kind,
	mqtt.Kind,
	nats.JetStream,
	nats.Core,
	amqp.Kind,
	kafka.Kind,
	redis.Kind,
	zeromq.Kind,
}

func main() { cli.Main(kinds...) }
