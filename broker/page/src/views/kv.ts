import { kvRoutes } from 'sdk/gen/routes.js';
import { barColumn, numberColumn } from '../columns.js';
import { size } from '../format.js';
import { type Answers, kvRoutesPath } from '../gen/admin.js';
import type { Listing } from '../listing.js';
import { link } from '../view.js';

type Keyspace = Answers['kv_route'];

const keys = (keyspace: Keyspace): number => keyspace.keys;

export const keyspaces: Listing<Keyspace> = {
  name: 'kv',
  path: kvRoutesPath,
  items: 'routes',
  parameter: 'selector',
  grammar: kvRoutes,
  everyMs: 15_000, // the broker reads every key to count them
  empty: 'This tenant has no keys here.',
  route: ({ route }) => route,
  columns: [
    { ...barColumn('share', 'Keys', keys), width: '1fr' },
    { ...numberColumn<Keyspace>('bytes', 'Size', ({ bytes }) => bytes, size), width: '6rem' },
  ],
  figures: {
    Keyspaces: { of: () => 1 },
    Keys: { of: keys },
    Size: { of: ({ bytes }) => bytes, format: size },
  },
  derive: () => ({}),
  bar: keys,
  opens: ({ route }, family) => link('keys', { route, family }),
};
