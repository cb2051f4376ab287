/**
 * What tests of programs and the conformance driver use: a broker process, a clock that moves by hand, a runner of
 * flows, and the records of the protocol.
 *
 * @module
 */
export { CodecError, encodeRecord, splitRecords, type WireRecord } from '../base/codec.js';
export { callNamed, type NamedSubscription, namedSubscriptions, parseQueueEntry } from '../gen/calls.js';
export { specVersion } from '../gen/defaults.js';
export { messages, type RecordCodec } from '../gen/messages.js';
export { decodeRefusal, type Refusal } from '../gen/session.js';
export { ManualClock } from './clock.js';
export { type RunFlowOptions, runFlow } from './flow.js';
export { BrokerProcess, type BrokerProcessOptions } from './process.js';
