import { expect, it } from 'vitest'
import { parseLvmPools } from './existing-pools.ts'

it('finds thick and thin pools by their LVM tags, and neither volumes nor other groups', () => {
  const listing = `
    debian-vg
    keelson-default keelson,keelson.cluster=c,keelson.made=p1
    bulk keelson,keelson.cluster=c,keelson.kind=LVM,keelson.name=slow,keelson.pool=p2
    debian-vg/root
    keelson-default/thin keelson,keelson.kind=LVM_THIN,keelson.name=default,keelson.pool=p1
    keelson-default/volume.v keelson,keelson.cluster=c,keelson.name=db,keelson.pool=p1`

  expect(parseLvmPools(listing)).toEqual([
    { uid: 'p2', name: 'slow', kind: 'LVM', path: 'bulk' },
    { uid: 'p1', name: 'default', kind: 'LVM_THIN', path: 'keelson-default/thin' },
  ])
})
