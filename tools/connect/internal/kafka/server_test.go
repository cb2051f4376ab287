//go:build unix

package kafka

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

func TestMain(m *testing.M) { connecttest.Main(m, Kind) }

type server struct {
	*connecttest.Process
	address    string
	controller string
	secure     string // requires TLS with the certificate, and the user u with the password p
	cert       kindtest.Certificate
	client     *kgo.Client
}

const clusterID = "Zml0ei1jb25uZWN0LXRlcw"

// properties configure one node that is its own controller.
const properties = `process.roles=broker,controller
node.id=1
log.dirs=%[1]s/data
listeners=PLAINTEXT://%[2]s,SASL_SSL://%[3]s,CONTROLLER://%[4]s
controller.listener.names=CONTROLLER
controller.quorum.voters=1@%[4]s
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
auto.create.topics.enable=false
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:ANONYMOUS
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.cleaner.dedupe.buffer.size=2097152
ssl.keystore.type=PEM
ssl.keystore.location=%[5]s
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_ssl.plain.sasl.jaas.config=%[6]s.plain.PlainLoginModule required user_u="p";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=%[6]s.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=%[6]s.scram.ScramLoginModule required;
`

// startServer starts Kafka from the jars that testdata/pom.xml names, which Maven fetches at the first use.
func startServer(t testing.TB) *server {
	java := testtool.Require(t, "java")
	jars := testtool.Downloads(t, "kafka", func(dir string) *exec.Cmd {
		mvn := testtool.Require(t, "mvn")
		return exec.Command(mvn, "-B", "-q", "-f", "testdata/pom.xml",
			"dependency:copy-dependencies", "-DoutputDirectory="+dir)
	})
	s := &server{address: connecttest.Address(t), secure: connecttest.Address(t), controller: connecttest.Address(t)}
	s.cert = kindtest.NewCertificate(t, s.secure)
	dir := t.TempDir()
	keystore, err := exec.Command("cat", s.cert.Key, s.cert.Cert).Output()
	kindtest.Check(t, err)
	file := kindtest.Write(t, dir, "server.properties", fmt.Sprintf(properties,
		dir, s.address, s.secure, s.controller, kindtest.Write(t, dir, "keystore.pem", string(keystore)),
		"org.apache.kafka.common.security"))
	jvm := []string{
		"-cp", filepath.Join(jars, "*"), "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Djava.io.tmpdir=" + dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
	}
	format := exec.Command(java, append(jvm, "kafka.tools.StorageTool", "format",
		"-t", clusterID, "-c", file,
		"--add-scram", "SCRAM-SHA-256=[name=u,password=p]", "--add-scram", "SCRAM-SHA-512=[name=u,password=p]")...)
	if output, err := format.CombinedOutput(); err != nil {
		t.Fatalf("formatting Kafka's storage: %v\n%s", err, output)
	}
	s.Process = connecttest.StartServer(t, s.address, java, append(jvm, "kafka.Kafka", file)...)
	s.client = s.newClient(t)
	kindtest.Eventually(t, s.client.Ping)
	return s
}

func (s *server) newClient(t testing.TB, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(s.address), kgo.ProducerLinger(0), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.AllowIdempotentProduceCancellation())...)
	kindtest.Check(t, err)
	t.Cleanup(client.Close)
	return client
}

func (s *server) url() string { return `url: "kafka://` + s.address + `"` }

func (s *server) direct() kindtest.Direct { return kindtest.Direct{Kind: Kind, Endpoint: s.url()} }

// create creates a topic with pairs of a setting and its value, and waits until its partitions have a leader.
func (s *server) create(t testing.TB, topic string, partitions int32, config ...string) {
	t.Helper()
	wanted := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: partitions, ReplicationFactor: 1}
	s.createAs(t, wanted, config...)
}

func (s *server) createAs(t testing.TB, wanted kmsg.CreateTopicsRequestTopic, config ...string) {
	t.Helper()
	topic := wanted.Topic
	for i := 0; i < len(config); i += 2 {
		wanted.Configs = append(wanted.Configs,
			kmsg.CreateTopicsRequestTopicConfig{Name: config[i], Value: &config[i+1]})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, wanted)
	var id [16]byte
	kindtest.Eventually(t, func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, s.client)
		if err != nil {
			return err
		}
		id = response.Topics[0].TopicID
		return kerr.ErrorForCode(response.Topics[0].ErrorCode)
	})
	kindtest.Eventually(t, func(ctx context.Context) error {
		o := offsets{client: s.client, topic: topic}
		var err error
		if o.layout, err = (topicSpec{topic: topic}).describe(ctx, s.client); err != nil || o.id != id {
			return fmt.Errorf("the new topic is not known: %v", err)
		}
		_, err = o.list(ctx, logEnd)
		return err
	})
}

// deleteRecords deletes the records of a topic's first partition before an offset, as retention does.
func (s *server) deleteRecords(t testing.TB, topic string, before int64) {
	t.Helper()
	request := kmsg.NewPtrDeleteRecordsRequest()
	request.Topics = []kmsg.DeleteRecordsRequestTopic{
		{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: before}}},
	}
	response, err := request.RequestWith(kindtest.Context(t), s.client)
	kindtest.Check(t, err)
	kindtest.Check(t, kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode))
}

// transactions returns a function that writes a record in a transaction of its own.
func (s *server) transactions(t testing.TB, topic string) func(body string, commit bool) {
	producer, err := kgo.NewClient(
		kgo.SeedBrokers(s.address), kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic))
	kindtest.Check(t, err)
	t.Cleanup(producer.Close)
	return func(body string, commit bool) {
		ctx := kindtest.Context(t)
		kindtest.Check(t, producer.BeginTransaction())
		kindtest.Check(t, producer.ProduceSync(ctx, kgo.StringRecord(body)).FirstErr())
		kindtest.Check(t, producer.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
	}
}
