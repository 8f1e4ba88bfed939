import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type DataDirectory, openDataDirectory } from './data-directory.ts'
import { chooseStore, recordUsedStore, recordWrittenStore } from './store-location.ts'

const ETCD = { etcd: { endpoints: ['a:2379', 'b:2379'] } }
const REFUSED = { code: 'FAILED_PRECONDITION' }

let data: DataDirectory

beforeEach(async () => {
  data = await openDataDirectory(await mkdtemp(join(tmpdir(), 'keelson-location-')))
})
afterEach(async () => {
  await data.close()
  await rm(data.path, { recursive: true })
})

it('restores into the store that the coordinator has used, even beside a stray one', async () => {
  await recordUsedStore(data, ETCD)
  await mkdir(data.storePath)
  expect(await chooseStore(data.path, undefined)).toEqual(ETCD)

  const member = { etcd: { endpoints: ['b:2379'] } }
  expect(await chooseStore(data.path, member)).toEqual(member)

  const others = [{}, { etcd: { endpoints: ['c:2379'] } }, { etcd: { ...ETCD.etcd, prefix: '/x' } }]
  for (const other of others) {
    await expect(chooseStore(data.path, other)).rejects.toMatchObject(REFUSED)
  }
})

it('does not guess the store of a directory from an earlier release', async () => {
  await writeFile(join(data.path, 'cluster-id'), 'c1\n')
  await expect(chooseStore(data.path, undefined)).rejects.toMatchObject(REFUSED)

  await mkdir(data.storePath)
  expect(await chooseStore(data.path, undefined)).toEqual({})
})

it('starts no coordinator on another store than the one that was restored', async () => {
  await recordWrittenStore(data, await chooseStore(data.path, undefined))
  await expect(recordUsedStore(data, ETCD)).rejects.toMatchObject(REFUSED)
  await recordUsedStore(data, {})
})

it('keeps its record if a coordinator is started without --store by mistake', async () => {
  await data.remember('c1')
  await recordUsedStore(data, ETCD)
  await recordUsedStore(data, {})
  expect(await chooseStore(data.path, undefined)).toEqual(ETCD)
})
