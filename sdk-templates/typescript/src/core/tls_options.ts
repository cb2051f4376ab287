// A compiler that does not resolve for Node gets the declarations of the Node entry too, and may lack Node's types.
// biome-ignore lint/suspicious/noTsIgnore: there is an error only in such a project
/** @ts-ignore */
import type * as tls from 'node:tls';

/** How connections to addresses with TLS are secured. Files are read anew for every connection. */
export interface TlsOptions {
  /** File with certificates in PEM that are trusted instead of those of the machine. */
  readonly caFile?: string;
  /** Name that the certificate of the broker must have, instead of the host of the address. */
  readonly serverName?: string;
  /** File with a certificate in PEM that is shown to a broker which asks for one. */
  readonly certFile?: string;
  /** File with the key of the certificate. */
  readonly keyFile?: string;
  /** Further options, which are passed to Node's `tls.connect`. */
  readonly options?: tls.ConnectionOptions;
}
