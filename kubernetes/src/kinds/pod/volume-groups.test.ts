import { Volume } from '@keelson/shared/api'
import { VOLUME_GROUP_LABEL } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { planVolumeGroup } from './volume-groups.ts'

function volumeOf(name: string, group = '', replica: object = { drbdNodeId: 0 }): Volume {
  const labels = group === '' ? {} : { [VOLUME_GROUP_LABEL]: group }
  return Volume.fromPartial({
    meta: { name, uid: `uid-${name}`, labels },
    status: { replicas: [replica] },
  })
}

it.each([
  ['form a group', [volumeOf('a'), volumeOf('b')], 'uid-a', ['a', 'b']],
  ['join the group that one has', [volumeOf('a'), volumeOf('b', 'x')], 'x', ['a']],
  ['settle on one of two groups', [volumeOf('a', 'y'), volumeOf('b', 'x')], 'x', ['a']],
  ['stay in their group', [volumeOf('a', 'x'), volumeOf('b', 'x')], 'x', []],
  ['need no group with one replicated', [volumeOf('a'), volumeOf('b', '', {})], 'uid-a', []],
])("a pod's volumes %s", (_, volumes, group, joining) => {
  expect(planVolumeGroup(volumes)).toEqual({ group, joining })
})
