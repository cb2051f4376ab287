// What programs import on every platform.

export type { Address } from './address.js';
export type { Attachment, AttachmentSource } from './attachment.js';
export type { CallOptions, Client, ClientStats, ConnStatus } from './client.js';
export type { Clock } from './clock.js';
export { FitzError, LeaseLostError, SubscriptionLostError } from './error.js';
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
export { Attribute, Metric, telemetrySystem } from './gen/telemetry.js';
export type { Lease } from './handle.js';
export type { Inventory } from './inventory.js';
export type { AcquireOptions, LeaseClient, SubscribeOptions, TryAcquireOptions } from './lease.js';
export type { Level } from './levels.js';
export type { Cursor, LeaseChange, LeaseEntry, ListOptions, Page, Pager } from './list.js';
export type { InventoryChange, InventoryObserver, ObserveOptions, ObserverStatus } from './observer.js';
export type { ConnectOptions, TokenSource } from './options.js';
export { Selector } from './selector.js';
export type { Subscription } from './subscription.js';
export type { FitzEvent, Hooks, OperationInfo } from './telemetry.js';
export type { Dial, DialOptions, Receiver, Transport } from './transport.js';
