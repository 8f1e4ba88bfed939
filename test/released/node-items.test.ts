/** An upgrade must not change what nodes are sent, or running guests could be redefined. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { SessionResponse } from '@keelson/shared/api'
import { coordinatorMessageCodec } from '@keelson/shared/codec'
import type { DesiredState } from '@keelson/shared/model'
import { decodeItem, type ItemKind } from '@keelson/shared/node-items'
import { beforeAll, describe, expect, it } from 'vitest'
import { staleAssignments } from '../../coordinator/src/kinds/index.ts'
import { deriveDesiredState } from '../../coordinator/src/nodes/dispatch/index.ts'
import type { StateView } from '../../coordinator/src/state/index.ts'
import { loadState } from '../../coordinator/src/store/commit/index.ts'
import { openLmdbStore } from '../../coordinator/src/store/index.ts'
import { temporaryDirectory } from '../programs/index.ts'

describe.each(['0.2.0', '0.3.0', '0.4.0', '0.5.0'])('after an upgrade from %s', (version) => {
  let state: StateView
  let ledger: DesiredState

  async function sample(name: string): Promise<Buffer> {
    return gunzipSync(await readFile(join(import.meta.dirname, version, `${name}.gz`)))
  }

  beforeAll(async () => {
    await using temporary = await temporaryDirectory()
    await writeFile(join(temporary.path, 'data.mdb'), await sample('data.mdb'))
    const store = await openLmdbStore({ directory: temporary.path, create: false })
    state = await loadState(store).finally(() => store.close())
    ledger = JSON.parse(JSON.parse(String(await sample('host.json')))['ledger.json']).desired
  })

  it('computes the checksums that the release has stored', () => {
    const stored = [...state.table('hostItem').values()]
    const kinds = ['machine', 'network', 'router', ...(version === '0.5.0' ? ['bgp'] : [])]
    expect(new Set(stored.map(({ kind }) => kind))).toEqual(new Set(kinds))
    expect(staleAssignments(state, stored)).toEqual([])
  })

  it('sends a node the same bytes as the release did', () => {
    const encode = ({ items = [] }: DesiredState): Uint8Array =>
      SessionResponse.encode(
        coordinatorMessageCodec.write({ type: 'desired', desired: { ...ledger, items } }),
      ).finish()

    const desired = deriveDesiredState(state, ledger.node)
    expect(ledger.items?.length).toBeGreaterThan(0)
    expect(desired.items).toEqual(ledger.items)
    expect(encode(desired)).toEqual(encode(ledger))
  })

  it('accepts the desired-state items of all nodes as valid', () => {
    const items = state.nodes
      .sortedIds()
      .flatMap((node) => deriveDesiredState(state, node).items ?? [])

    expect(items.length).toBeGreaterThan(10)

    for (const { kind, spec } of items) {
      expect(spec).toMatchObject(decodeItem(kind as ItemKind, 'spec', spec))
    }
  })
})
