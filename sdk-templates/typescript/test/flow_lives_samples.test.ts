// Runs the tests of the agent and the subscription among the examples, with a broker that is built from its source.
import { buildBroker } from './fitzd.js';

process.env.FITZ_BROKER_BINARY = buildBroker('fitzd');
await import('../examples/flow_lives.test.js');
