import type { ResultSource } from '../base/stringify.js';
import type { CallOptions, Client, SubscribeOptions } from '../exports.js';
import { type Notice, type NoticeClient, type NoticeEvent, type NoticeGap, notice } from '../notice.js';
import type { PayloadType } from './codec.js';
import { mapItems } from './flow.js';
import { type Decoded, Payload } from './payload.js';

/** A notice with its decoded body, or a gap where notices are missing. */
export type TypedNoticeEvent<T> = (Notice & Decoded<T>) | NoticeGap;

/** A `NoticeSubscription` of decoded notices. */
export interface TypedSubscription<T> extends AsyncIterableIterator<TypedNoticeEvent<T>, undefined>, AsyncDisposable {
  /** What was subscribed to. */
  readonly pattern: string;
  /** Ends the subscription at once. */
  close(): Promise<void>;
}

/** Returns the handle of a route whose notices have a type. A handle that only subscribes may have a pattern. */
export function typedNotice<T>(client: Client, route: string, type?: PayloadType<T>): TypedNotice<T> {
  return new TypedNotice(client, route, type);
}

/** A route with notices of type T. */
export class TypedNotice<T> {
  readonly route: string;
  readonly #source: ResultSource;
  readonly #notices: NoticeClient;
  readonly #payload: Payload<T>;

  /** @internal */
  constructor(client: Client, route: string, type: PayloadType<T> | undefined) {
    this.route = route;
    this.#source = client.engine;
    this.#notices = notice(client);
    this.#payload = new Payload(route, type);
  }

  /** Hands a notice to the session, without waiting for the broker. */
  publish(value: T, options: CallOptions = {}): Promise<void> {
    return this.#payload.write(value, { operation: 'notice.publish' }, options.signal, (body) =>
      this.#notices.publish(this.route, body, options),
    );
  }

  /** Yields the notices from now on. One that does not decode has an `error`. */
  async subscribe(options: SubscribeOptions = {}): Promise<TypedSubscription<T>> {
    const subscription = await this.#notices.subscribe(this.route, options);
    const decode = async (event: NoticeEvent): Promise<TypedNoticeEvent<T>> => {
      if (event.kind === 'gap') return event;
      const place = { operation: 'notice.subscribe', route: event.route };
      return this.#payload.decodeItem(this.#source, event, event.body, place);
    };
    const close = (): Promise<void> => subscription.close();
    return { ...mapItems(subscription, decode), pattern: this.route, close, [Symbol.asyncDispose]: close };
  }
}
