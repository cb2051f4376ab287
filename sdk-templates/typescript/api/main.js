// Prints the API of a package in the form of internal/dev/cmd/sdkparity: node api/main.js TARBALL
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { API, SymbolFlags } from 'typescript/sync';

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'fitz-api-')));
const built = (name) => join(folder, 'package/dist/esm', name);
const load = (name) => import(pathToFileURL(built(`${name}.js`)));
const print = (kind, name, detail = '') => console.log(`${kind}\t${name}\t${detail}`);

/** Returns a value that no entry exports. It is found by its name, because releases have it in different modules. */
async function internal(name) {
  const declaration = new RegExp(`^export (const|function) ${name}\\b`, 'm');
  const modules = readdirSync(built(''), { recursive: true }).filter(
    (file) => file.endsWith('.js') && declaration.test(readFileSync(built(file), 'utf8')),
  );
  if (modules.length !== 1) throw new Error(`${modules.length} modules declare ${name}`);
  return (await import(pathToFileURL(built(modules[0]))))[name];
}

/** The declarations of a symbol in the package, each on one line and without comments. */
function declared(symbol) {
  return symbol.declarations
    .filter(({ path }) => path.includes('/package/dist/esm/'))
    .map((handle) => handle.resolve())
    .map((node) => node.getSourceFile().text.slice(node.pos, node.end))
    .map((text) => text.replace(/(\s|\/\*.*?\*\/|\b(export|declare) )+/gs, ' ').trim())
    .filter((text) => !/^(#|private |protected )/.test(text));
}

function declarations({ program, checker }, file, out) {
  for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))) {
    const { name } = exported;
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    // Generated methods are compared where they are inherited.
    const own = name.endsWith('Methods') && symbol.declarations[0].path.endsWith('_methods.d.ts');
    const line = (kind, ...rest) => out(own ? 'other' : kind, ...rest);
    if (!(symbol.flags & SymbolFlags.Type)) {
      for (const text of declared(symbol)) {
        if (symbol.flags & SymbolFlags.Function) line('member', name, text);
        // Without the value of a constant, such as the version; an object may get more fields.
        else for (const part of text.split(' = ')[0].split(/[{;] /)) line('other', name, part);
      }
      continue;
    }
    const [text] = declared(symbol);
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    if (symbol.flags & SymbolFlags.TypeAlias) {
      const words = type.isUnionType() && type.getTypes().every((one) => one.isStringLiteralType());
      line('type', name, words ? 'words' : text);
      for (const { value } of words ? type.getTypes() : []) line('value', `${name}.${value ?? ''}`);
      continue;
    }
    const error = / extends \w+Error /.test(text);
    const members = error ? [...symbol.getMembers().values()] : [...checker.getPropertiesOfType(type)];
    // One more option that must be given is a change of the type.
    const required = name.endsWith('Options') ? members.filter(({ flags }) => !(flags & SymbolFlags.Optional)) : [];
    line(error ? 'class' : 'type', name, [text.split(' {')[0], ...required.map((one) => one.name)].join(' '));
    for (const member of [
      ...members,
      ...symbol.getMembers().values(),
      ...(error ? [] : symbol.getExports().values()),
    ]) {
      const special = member.name.startsWith('__') || member.flags & SymbolFlags.TypeParameter;
      for (const one of declared(member)) {
        line(special ? 'other' : 'member', special ? name : `${name}.${member.name}`, one);
      }
    }
  }
}

function values(kind, prefix, all) {
  for (const [name, value] of Object.entries(all)) {
    if (typeof value === 'object') values(kind, `${prefix}${name}.`, value);
    else print(kind, prefix + name, name.endsWith('Ms') ? value / 1000 : value);
  }
}

const api = new API({ cwd: folder });
try {
  execFileSync('tar', ['-xf', process.argv[2], '-C', folder]);
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  const generated = readdirSync(built('gen')).flatMap((file) => /^.*_client(?=\.js$)/.exec(`gen/${file}`) ?? []);
  const compared = ['node', 'notice', 'rpc', 'kv', 'queue', 'stream', 'schedule', 'commit', ...generated];
  const adapters = ['typed', 'otel'].filter((entry) => existsSync(built(`${entry}.js`))); // earlier releases lack them
  const entries = [...compared, 'browser', 'testing/index', ...adapters];
  const files = entries.map((entry) => built(`${entry}.d.ts`));
  const config = join(folder, 'tsconfig.json');
  writeFileSync(config, JSON.stringify({ extends: resolve('tsconfig.json'), files, include: [] }));
  const [project] = api.createSnapshot({ openProjects: [config] }).getProjects();
  for (const [i, entry] of entries.entries()) {
    const other = (_, name, detail) => print('other', `${entry}.${name}`, detail);
    declarations(project, files[i], compared.includes(entry) ? print : other);
  }

  await load('node'); // first, as in a program
  values('constant', '', await load('gen/defaults'));
  values('default', 'ConnectOptions.', (await internal('limitsOf'))({}));
  values('default', 'AcquireOptions.', await internal('acquireDefaults'));
  values('default', 'SubscribeOptions.', await internal('subscribeDefaults'));
  values('default', 'ServeOptions.', await internal('serveDefaults'));
  values('default', 'ReceiveOptions.', await internal('receiveDefaults'));
  values('default', 'ConsumeOptions.', await internal('consumeDefaults'));
  values('default', 'OutboxOptions.', await internal('outboxDefaults'));
  values('default', 'ObserveOptions.', await internal('observeDefaults'));
  const { refusals, conditions } = await load('gen/errors');
  for (const [key, { code, type, retry, outcome }] of Object.entries({ ...refusals, ...conditions })) {
    print('error', code, `${key in refusals ? key : 0} ${type.name} ${retry} ${outcome}`);
  }
} finally {
  api.close();
  rmSync(folder, { recursive: true });
}
