// The keys of one keyspace.
import { fromBase64, preview, previewMax } from '../bytes.js';
import { codeColumn } from '../columns.js';
import type { Connection } from '../connection.js';
import { type Content, ContentView, type Entry } from '../content.js';
import { moment, relative, size } from '../format.js';
import { type Answers, kvKeysPath } from '../gen/admin.js';
import type { Detail } from '../inspector.js';
import { bodyCell, bodyContent, payloadFacts } from '../payload.js';

type Key = Answers['kv_key'];

const keys: Content<Key> = {
  name: 'keys',
  tab: 'kv',
  path: kvKeysPath,
  items: 'keys',
  noun: 'keys',
  filter: 'prefix',
  cursor: 'after',
  key: ({ key }) => key,
  order: (a, b) => (atob(a.key) < atob(b.key) ? -1 : Number(a.key !== b.key)),
  at: ({ key }) => ({ from: key }),
  columns: [
    codeColumn('key', 'Key', ({ item }) => preview(fromBase64(item.key))),
    {
      ...codeColumn<Entry<Key>>('value', 'Value', ({ item }) => bodyCell(item.value, item)),
      lead: false,
    },
    { name: 'version', title: 'Version', width: '0.5fr', numeric: true, value: ({ item }) => item.version },
    {
      name: 'expires',
      title: 'Expires',
      width: '4.8rem',
      numeric: true,
      value: ({ item }) => (item.expires_at ? relative(Date.parse(item.expires_at)) : 'never'),
    },
    { name: 'bytes', title: 'Size', width: '4.2rem', numeric: true, value: ({ item }) => size(item.size) },
  ],
};

export class KeysView extends ContentView<Key> {
  constructor(connection: Connection) {
    super(connection, keys);
  }

  protected describe(item: Key): Detail {
    const { key, value, version, expires_at } = item;
    const bytes = fromBase64(key);
    return {
      title: preview(bytes) || 'The empty key',
      facts: [
        ['Version', version],
        ['Expires', expires_at ? moment(expires_at) : 'never'],
        ...payloadFacts('Value', item),
      ],
      contents: { ...bodyContent('Value', value, item), ...(bytes.length > previewMax ? { Key: key } : {}) },
    };
  }
}
