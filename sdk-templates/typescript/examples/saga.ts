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
  const shipment = `${order.number}/ship`; // each effect has its own idempotency key
  await flow.step('charge', () => shop.charge(`${order.number}/charge`));
  try {
    await flow.step('ship', () => shop.ship(shipment), { timeoutMs: 30_000 });
    return 'shipped';
  } catch (error) {
    if (!(error instanceof StepFailed)) throw error;
    await flow.step('cancel-shipment', () => shop.cancelShipment(shipment));
    await flow.step('refund', () => shop.refund(`${order.number}/refund`));
    return 'refunded';
  }
}
