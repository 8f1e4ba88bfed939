/**
 * `node-plugin.ts SOCKET DIRECTORY` serves the agent's CSI node plugin on a test node. Each volume
 * is a JSON file in the directory.
 */
import { existsSync, readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { systemRng } from '@keelson/shared/runtime'
import { serveNodePlugin } from '../../../../agent/src/storage/csi/index.ts'

const [, , path = '', directory = ''] = process.argv
await serveNodePlugin({
  path,
  node: hostname(),
  version: 'test',
  log: createLogger({ process: 'agent', level: 'info' }),
  rng: systemRng,
  runner: createLocalRunner(),
  find(name) {
    const file = join(directory, name)
    return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined
  },
})
