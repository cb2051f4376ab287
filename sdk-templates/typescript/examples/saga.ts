// The saga of docs/guides/flow-handlers.md: an order is shipped or refunded, and never both.
// flow_samples.test.ts starts a worker for it.
import { type Flow, StepFailed } from '@fitzwire/client/queue';

export interface Order {
  number: string;
}

/** Calls the payment provider and the carrier. A call that is repeated with its key has no second effect. */
export interface Shop {
  charge(key: string): Promise<void>;
  ship(key: string): Promise<void>;
  /** Succeeds if nothing was shipped, and the carrier then rejects a late request with this key. */
  cancelShipment(key: string): Promise<void>;
  refund(key: string): Promise<void>;
}

export async function saga(flow: Flow, shop: Shop, order: Order): Promise<string> {
  const key = order.number; // the idempotency key, from the job's body
  await flow.step('charge', () => shop.charge(key));
  try {
    await flow.step('ship', () => shop.ship(key));
    return 'shipped';
  } catch (error) {
    if (!(error instanceof StepFailed)) throw error;
    await flow.step('cancel-shipment', () => shop.cancelShipment(key));
    await flow.step('refund', () => shop.refund(key));
    return 'refunded';
  }
}
