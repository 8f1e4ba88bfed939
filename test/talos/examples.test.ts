/** Runs the `talos` examples of the help and the manual against fake nodes. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parse, parseAllDocuments, stringify } from 'yaml'
import { examplesAt } from '../docs/example-sites.ts'
import { expectSuccess, type Surroundings } from '../docs/run-example.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { createFakeNode } from './fake-node.ts'
import { startFakeTalos } from './machine-api.ts'

/** The ID that the Image Factory gives to siderolabs/drbd. */
const DRBD = 'e048aaf4461ff9f9576c9a42f760f2fef566559bd4933f322853ac291e46f238'
const SYSROOT = join(import.meta.dirname, '../../agent/src/hardware/fixtures/r660-2s')

it('runs every documented "keelson talos" example without changing a node', async () => {
  const nodes = [5, 6, 7].map((number) =>
    createFakeNode(`127.0.0.${number}`, {
      version: 'v1.13.6',
      extensions: ['drbd'],
      schematic: DRBD,
    }),
  )

  using talos = await startFakeTalos(nodes)

  await using directory = await temporaryDirectory()
  const talosconfig = join(directory.path, 'talosconfig')
  const { context, contexts } = parse(talos.talosconfig)
  await writeFile(
    talosconfig,
    stringify({ context, contexts: { ...contexts, 'rack-a': contexts[context] } }),
  )

  const recorded = await readFile(join(import.meta.dirname, 'r660-2s.yaml'), 'utf8')
  const resources = parseAllDocuments(recorded).map((document) => document.toJS())

  const surroundings: Surroundings = {
    site: 'talos',
    config: join(directory.path, 'config.yaml'),
    env: { TALOSCONFIG: talosconfig },
    clientConfigs: [talosconfig],
    localize: (line) =>
      line
        .replace(/(?<=--talosconfig )\S+/, talosconfig)
        .replaceAll('10.0.0.', '127.0.0.')
        .replace('registry.example', talos.address),

    // The recording replaces all of a node's resources, and has none that a rollout needs.
    async arrange({ path }) {
      if (path === 'talos hardware show') nodes[0]!.hardware = { resources, sysroot: SYSROOT }
      else delete nodes[0]!.hardware
    },
  }

  await expectSuccess(surroundings, await examplesAt('talos'))

  expect(talos.log).toEqual([])
})
