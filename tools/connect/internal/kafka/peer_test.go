//go:build unix

package kafka

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func testTwoTenants(t *testing.T, s *server) {
	s.create(t, "shared", 2)
	s.direct().TwoTenants(t, "topic: shared", func(body string) {
		kindtest.Check(t, s.client.ProduceSync(t.Context(), &kgo.Record{Topic: "shared", Value: []byte(body)}).FirstErr())
	})
}

func testMarkers(t *testing.T, s *server) {
	s.create(t, "markers", 1)
	write, ctx := s.transactions(t, "markers"), kindtest.Context(t)
	write("1", true)
	source := s.direct().Source(t, "topic: markers")
	first := kindtest.Expect(t, source, "1")
	write("aborted", false)

	receiving, stop := context.WithCancel(ctx)
	idle := make(chan error)
	go func() {
		_, err := source.Receive(receiving, 1)
		idle <- err
	}()
	kindtest.AwaitLag(t, source, 1)
	kindtest.Check(t, source.Ack(ctx, first))
	kindtest.AwaitLag(t, source, 0)
	kindtest.Eventually(t, func(ctx context.Context) error {
		o := offsets{client: s.client, group: "fitz-c", topic: "markers"}
		var err error
		if o.layout, err = (topicSpec{topic: o.topic}).describe(ctx, s.client); err == nil {
			err = o.load(ctx)
		}
		if err == nil && o.committed[0].Offset != 4 {
			err = fmt.Errorf("the committed offsets are %v", o.committed)
		}
		return err
	})
	stop()
	kindtest.Fails(t, <-idle, "canceled")
	source.Close()

	s.deleteRecords(t, "markers", 4)
	write("2", true)
	kindtest.Expect(t, s.direct().Source(t, "topic: markers"), "2")
}

// testUnreadMarkers has a source that stands at its first message, as it does while its queue is
// full.
func testUnreadMarkers(t *testing.T, s *server) {
	s.create(t, "unread", 1, "compression.type", "uncompressed")
	write := s.transactions(t, "unread")
	write("1", true)
	source := s.direct().Source(t, "topic: unread")
	first := kindtest.Expect(t, source, "1")
	for _, commit := range []bool{false, true, false, false, true, true} {
		write(strings.Repeat("x", fetchBytesMax/3), commit) // so that it takes several fetches
	}
	for _, commit := range []bool{false, true, false, true} {
		write("small", commit)
	}
	awaitLag := func(want int64) { // a count that passes want on its way down fails
		kindtest.AwaitLag(t, source, want)
		for range 5 {
			if lag, err := source.Lag(kindtest.Context(t)); lag != want {
				t.Fatalf("the lag is %d, want %d: %v", lag, want, err)
			}
		}
	}
	awaitLag(6)
	kindtest.Check(t, source.Ack(kindtest.Context(t), first))
	awaitLag(5)
	s.deleteRecords(t, "unread", 7) // one more message, and an aborted record without its marker
	awaitLag(4)
}

func TestMarkerDoesNotPassAnUnacknowledgedMessage(t *testing.T) {
	s := source{offsets: &offsets{}, next: positions{0: {Offset: 3}}, handed: positions{0: {Offset: 1}}}
	if passed := s.passedMarkers(); len(passed) > 0 {
		t.Errorf("commits %v", passed)
	}
}

// testCompressedRecords writes 60 MB that fit one fetch, for a source whose limits imply 1 MiB.
func testCompressedRecords(t *testing.T, s *server) {
	const count, size = 1200, 50_000
	s.create(t, "logs", 3)
	ctx := kindtest.Context(t)
	producer := s.newClient(t, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.DefaultProduceTopic("logs"))
	var records []*kgo.Record
	for i := range count {
		records = append(records, &kgo.Record{Key: []byte(strconv.Itoa(i)), Value: make([]byte, size)})
	}
	kindtest.Check(t, producer.ProduceSync(ctx, records...).FirstErr())

	d := s.direct()
	var client *kgo.Client
	d.Kind.Source = func(f *fields.Map, o kind.Options) kind.SourceSpec {
		return spy{readSource(f, o), &client}
	}
	source, keys := d.Source(t, "topic: logs"), map[string]bool{}
	for range count {
		keys[kindtest.Receive(t, source, 1)[0].Headers[keyHeader]] = true
		if held := client.BufferedFetchBytes(); held > 2<<20 { // the limit, and one batch
			t.Fatalf("the source holds %d bytes", held)
		}
	}
	if len(keys) != count {
		t.Errorf("received %d different records", len(keys))
	}
}

// spy reveals the client of a source.
type spy struct {
	kind.SourceSpec
	client **kgo.Client
}

func (s spy) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	opened, err := s.SourceSpec.Open(ctx, e)
	if err == nil {
		*s.client = opened.(*source).client
	}
	return opened, err
}

func testCompression(t *testing.T, s *server) {
	s.create(t, "codecs", 1)
	reader, ctx := s.newClient(t, kgo.ConsumeTopics("codecs")), kindtest.Context(t)
	for setting, want := range map[string]kgo.CompressionCodecType{
		"": kgo.CodecSnappy, "compression: none": kgo.CodecNone, "compression: gzip": kgo.CodecGzip,
		"compression: lz4": kgo.CodecLz4, "compression: zstd": kgo.CodecZstd,
	} {
		sink := s.direct().Sink(t, "topic: codecs, "+setting)
		kindtest.Send(t, sink, strings.Repeat("a", 1000))
		sink.Close()
		fetches := reader.PollRecords(ctx, 1)
		kindtest.Check(t, fetches.Err())
		if got := fetches.Records()[0].Attrs.CompressionType(); got != uint8(want) {
			t.Errorf("%q: the codec is %d", setting, got)
		}
	}

	s.create(t, "huge", 1)
	producer := s.newClient(t, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(80<<20))
	huge := &kgo.Record{Topic: "huge", Value: make([]byte, batchLimitMin)}
	kindtest.Check(t, producer.ProduceSync(ctx, huge).FirstErr())
	_, err := s.direct().Source(t, "topic: huge").Receive(ctx, 1)
	kindtest.Fails(t, err, "raise in_flight times message_bytes")
}

func testProperties(t *testing.T, s *server) {
	s.create(t, "whole", 2, "retention.ms", "-1")
	d, ctx := s.direct(), kindtest.Context(t)
	d.Envelope = true
	source := d.Source(t, "topic: whole")
	pass := func(sink kind.Sink, m kind.Message) kind.Message {
		kindtest.Check(t, sink.Send(ctx, m))
		return kindtest.Receive(t, source, 1)[0]
	}
	const then = "1700000000123"
	headers := map[string]string{timestampHeader: then, partitionHeader: "1", offsetHeader: "7", "raw\xff": "\x00\xff"}
	listing := d.Sink(t, "topic: whole, properties: [timestamp, partition]")
	m := pass(listing, kind.Message{ID: "1", Headers: headers, Tombstone: true})
	const want = `map["fitz-id":"1" "kafka-offset":"0" "kafka-partition":"1" "kafka-timestamp":"1700000000123" ` +
		`"raw\xff":"\x00\xff"]`
	if got := fmt.Sprintf("%q", m.Headers); got != want || !m.Tombstone {
		t.Errorf("received %s, tombstone %v", got, m.Tombstone)
	}
	headers[partitionHeader] = "2"
	kindtest.Rejects(t, listing.Send(ctx, kind.Message{Headers: headers}), "from 0 to 1")
	kindtest.Rejects(t, listing.Send(ctx, kind.Message{}), "is missing")
	future := map[string]string{partitionHeader: "0", timestampHeader: strconv.FormatInt(timestampMax, 10)}
	kindtest.Rejects(t, listing.Send(ctx, kind.Message{Headers: future}), "INVALID_TIMESTAMP")
	m = pass(d.Sink(t, "topic: whole"), kind.Message{Headers: headers})
	if m.Tombstone || m.Headers[timestampHeader] == then {
		t.Errorf("without properties: %+v", m)
	}
}

// limited returns the endpoint of the user u, to whom ACLs apply.
func (s *server) limited() string {
	return `url: "kafkas://` + s.secure + `", username: u, password: p, ` + s.cert.Settings()
}

// allow lets the user u do something with a topic, and thereby denies all that no other call allows.
func (s *server) allow(t testing.TB, topic string, operation kmsg.ACLOperation) {
	request := kmsg.NewPtrCreateACLsRequest()
	request.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:u", Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	response, err := request.RequestWith(kindtest.Context(t), s.client)
	kindtest.Check(t, err)
	kindtest.Check(t, kerr.ErrorForCode(response.Results[0].ErrorCode))
}

// firstFailure sends until a change of the server has taken effect.
func firstFailure(t *testing.T, sink kind.Sink, body []byte) error {
	for ctx := kindtest.Context(t); ; {
		if err := sink.Send(ctx, kind.Message{Body: body}); err != nil {
			return err
		}
	}
}

func testDeletedTopic(t *testing.T, s *server) {
	s.create(t, "doomed", 1)
	sink := s.direct().Sink(t, "topic: doomed")
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("doomed")}}
	_, err := request.RequestWith(kindtest.Context(t), s.client)
	kindtest.Check(t, err)
	kindtest.Marked(t, kindtest.LifeEnds(t, sink), kind.ErrDenied, "UNKNOWN_TOPIC")
}

func testQuota(t *testing.T, s *server) {
	s.create(t, "metered", 1)
	request := kmsg.NewPtrAlterClientQuotasRequest()
	request.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new("fitz-metered")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 100}},
	}}
	_, err := request.RequestWith(kindtest.Context(t), s.client)
	kindtest.Check(t, err)
	d := s.direct()
	d.Kind.Sink = func(f *fields.Map, o kind.Options) kind.SinkSpec {
		o.Name = "metered"
		return readSink(f, o)
	}
	body := make([]byte, 50_000)
	rand.Read(body)
	err = firstFailure(t, d.Sink(t, "topic: metered"), body)
	kindtest.Marked(t, err, kind.ErrBusy, "quota")
	if wait := kind.WaitOf(err); wait < time.Minute {
		t.Errorf("the wait is %v", wait)
	}
}

// createLonely registers a second broker that never starts, and creates a topic that has a replica there.
func (s *server) createLonely(t *testing.T, topic string) {
	ctx := kindtest.Context(t)
	controller, err := kgo.NewClient(kgo.SeedBrokers(s.controller))
	kindtest.Check(t, err)
	defer controller.Close()
	hello := kmsg.NewPtrApiVersionsRequest()
	hello.ClientSoftwareName, hello.ClientSoftwareVersion = "test", "1"
	versions, err := hello.RequestWith(ctx, controller.SeedBrokers()[0])
	kindtest.Check(t, err)
	kindtest.Check(t, kerr.ErrorForCode(versions.ErrorCode))
	request := kmsg.NewPtrBrokerRegistrationRequest()
	request.BrokerID, request.ClusterID, request.LogDirs = 2, clusterID, [][16]byte{{0: 1, 15: 1}}
	request.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "UNUSED", Host: "127.0.0.1", Port: 1}}
	request.IncarnationID = request.LogDirs[0]
	for _, f := range versions.SupportedFeatures {
		request.Features = append(request.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.MinVersion, MaxSupportedVersion: f.MaxVersion,
		})
	}
	response, err := request.RequestWith(ctx, controller.SeedBrokers()[0])
	kindtest.Check(t, err)
	kindtest.Check(t, kerr.ErrorForCode(response.ErrorCode))
	s.createAs(t, kmsg.CreateTopicsRequestTopic{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}},
	})
}

// requireReplicas sets a topic's min.insync.replicas.
func (s *server) requireReplicas(t *testing.T, topic, count string) {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "min.insync.replicas", Value: &count}},
	}}
	response, err := request.RequestWith(kindtest.Context(t), s.client)
	kindtest.Check(t, err)
	kindtest.Check(t, kerr.ErrorForCode(response.Resources[0].ErrorCode))
}

// testTroubles has too few replicas as its busy server, and a missing permission as its rejecting one.
func testTroubles(t *testing.T, s *server) {
	const topic = "troubled"
	s.createLonely(t, topic)
	limited := kindtest.Direct{Kind: Kind, Endpoint: s.limited()}
	connecttest.Troubles{
		Endpoint: "{kind: kafka, " + s.limited() + "}", Sink: "{kind: kafka, topic: troubled}", Server: s,
		Arrived: s.arrived(t, topic, 1),
		Busy: func() func() {
			s.requireReplicas(t, topic, "2")
			probe := s.newClient(t, kgo.DefaultProduceTopic(topic), kgo.RecordRetries(0))
			kindtest.Eventually(t, func(ctx context.Context) error {
				if err := probe.ProduceSync(ctx, &kgo.Record{}).FirstErr(); !errors.Is(err, kerr.NotEnoughReplicas) {
					return fmt.Errorf("the setting has no effect: %v", err)
				}
				return nil
			})
			return func() { s.requireReplicas(t, topic, "1") }
		},
		Reject: func() func() {
			probe := limited.Sink(t, "topic: "+topic)
			s.allow(t, topic, kmsg.ACLOperationDescribe)
			kindtest.Marked(t, firstFailure(t, probe, nil), kind.ErrDenied, "TOPIC_AUTHORIZATION_FAILED")
			return func() { s.allow(t, topic, kmsg.ACLOperationWrite) }
		},
	}.Run(t)
}
