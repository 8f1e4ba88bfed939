/** Tenant-scoped names with the store of 0.2.0. */

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { OWNED_KINDS } from '../../coordinator/src/kinds/index.ts'
import { deriveDesiredState } from '../../coordinator/src/nodes/dispatch/index.ts'
import { createMemoryStore, readAll, restoreBackup } from '../../coordinator/src/store/index.ts'
import { temporaryDirectory } from '../programs/index.ts'
import { type Records, startCluster } from '../requests/cluster.ts'
import { network, nic, vm } from '../requests/examples.ts'

/** The recorded cluster, with upgraded agents. The first term raises its schema version. */
async function upgradedRecords(): Promise<Records> {
  await using directory = await temporaryDirectory()
  const path = join(directory.path, 'backup')
  await writeFile(
    path,
    gunzipSync(await readFile(join(import.meta.dirname, '0.2.0/cluster.backup.gz'))),
  )

  const store = createMemoryStore()
  await restoreBackup(path, store)

  const { records } = await readAll(store, '')
  return new Map(
    records.map(({ key, value }) => [
      key,
      value.replace(/(?<="agentVersion":")[\d.]+/, PREVIOUS_RELEASE.version),
    ]),
  )
}

it('resource and device names from 0.2.0 still refer to the same objects after another tenant uses the same names', async () => {
  await using cluster = await startCluster({ checked: false })
  await cluster.restart(await upgradedRecords())

  const { state, submit } = cluster
  const stored = [...OWNED_KINDS.values()].flatMap(({ kind, resource }) =>
    [...state.table(kind).values()].map(({ meta }) => ({ method: `Get${resource.message}`, meta })),
  )

  await submit('CreateTenant', { name: 'bank', spec: { quota: {} } })
  await submit('CreateNetwork', network('lan', '10.1.0'), 'bank')
  await submit('CreateRouter', { name: 'edge', spec: { networks: ['lan'] } }, 'bank')
  await submit('CreateVirtualMachine', vm('web', nic('lan')), 'bank')
  await submit('CreateVolume', { name: 'pair', spec: { sizeBytes: 2 ** 23 } }, 'bank')

  expect(stored.map(({ meta }) => meta.name)).toEqual(
    expect.arrayContaining(['lan', 'edge', 'web', 'pair']),
  )

  for (const {
    meta: { name, tenant = '', uid },
    method,
  } of stored) {
    for (const caller of ['', tenant]) {
      for (const asked of [name, `${tenant}/${name}`]) {
        const [found] = Object.values(await submit(method, { name: asked }, caller))
        expect(found.meta, asked).toMatchObject({ name, uid })
      }
    }
  }

  expect(deriveDesiredState(state, 'sim-a-01').replicas).toContainEqual(
    expect.objectContaining({ volume: 'pair', volumeUid: state.volumes.get('pair')!.meta.uid }),
  )
  await expect(submit('CreateNetwork', network('lan', '10.9.0'), 'shop')).rejects.toThrow(
    'exists with other parameters',
  )
})
