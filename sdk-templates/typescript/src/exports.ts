// What programs import on every platform.

export type { Clock } from './base/clock.js';
export { FitzError, LeaseLostError, SubscriptionLostError } from './base/error.js';
export { jsonSafe } from './base/stringify.js';
export type { FitzEvent, Hooks, OperationInfo, ProcessInfo, StepInfo } from './base/telemetry.js';
export type { Client, ClientStats } from './client.js';
export type { Address } from './core/address.js';
export type { CallOptions, ConnectOptions, TokenSource } from './core/options.js';
export type { ConnStatus } from './core/status.js';
export type { Dial, DialOptions, Receiver, Transport } from './core/transport.js';
export type { Level } from './durable/levels.js';
export * from './gen/errors.js';
export type * from './gen/lease_methods.js';
export type {
  ChangeKind,
  ConnState,
  EventName,
  LeaseLostReason,
  LeaseState,
  ObserverState,
  OperationName,
  StaleReason,
  SubscriptionLostReason,
} from './gen/names.js';
export type { ListOptions, ObserveOptions, SubscribeOptions } from './gen/options.js';
export { Attribute, Metric, telemetrySystem } from './gen/telemetry.js';
export type { AcquireOptions, LeaseClient, TryAcquireOptions } from './lease/client.js';
export type { Lease } from './lease/handle.js';
export type { Inventory } from './lease/inventory.js';
export type { Cursor, LeaseChange, LeaseEntry, Page, Pager } from './lease/list.js';
export type { InventoryChange, InventoryObserver, ObserverStatus } from './lease/observer.js';
export { Selector } from './lease/selector.js';
export type { Subscription } from './lease/subscription.js';
export type { Attachment, AttachmentSource } from './transfer/attachment.js';
