import { describe, expect, it } from 'vitest'
import { contractOf, messagesOf, type ResourceName } from './index.ts'

const RESOURCES: readonly ResourceName[] = [
  'Bridge',
  'HardwareProfile',
  'Node',
  'Snapshot',
  'StorageClass',
  'StoragePool',
  'VirtualMachine',
  'Volume',
]

const NOTHING = Buffer.alloc(0)

describe.each(RESOURCES)('the API of the resource %s', (resource) => {
  const { get, item, items, list, remove, watch } = contractOf(resource)

  it('has requests with the field names that all resources share', () => {
    const page = {
      labelSelector: 'a=b',
      nameFilter: 'c',
      pageSize: 1,
      pageToken: 'd',
      where: ['meta.name=e'],
      orderBy: 'f',
      skip: 2,
      countTotal: true,
    }

    const asked = list.requestDeserialize(messagesOf(list).request.encode(page).finish() as Buffer)
    expect(asked).toMatchObject(page)

    const from = { labelSelector: 'a=b', resourceVersion: 7n }
    const watched = Buffer.from(messagesOf(watch).request.encode(from).finish())
    expect(watch.requestDeserialize(watched)).toMatchObject(from)
    expect(get.requestDeserialize(get.requestSerialize({ name: 'a' }))).toMatchObject({ name: 'a' })

    const gone = { name: 'a', dryRun: true }
    if (remove) expect(remove.requestDeserialize(remove.requestSerialize(gone))).toMatchObject(gone)
  })

  it('has response fields that are named after the resource', () => {
    expect(list.responseDeserialize(NOTHING)).toMatchObject({ [items]: [], nextPageToken: '' })
    const { encode, fromJSON } = messagesOf(list).response
    const total = encode(fromJSON({ totalSize: 3 })).finish()
    expect(list.responseDeserialize(Buffer.from(total))).toMatchObject({ totalSize: 3 })
    expect(get.responseDeserialize(NOTHING)).toHaveProperty(item, undefined)
    expect(watch.responseDeserialize(NOTHING)).toHaveProperty(item, undefined)
  })
})
