#!/usr/bin/env node
require('./run.cjs').run(require('./index.cjs').fitzPath);
