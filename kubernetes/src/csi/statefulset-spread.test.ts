import { expect, it } from 'vitest'
import { statefulSetSpread } from './statefulset-spread.ts'

it.each([
  ['shop', 'data-db-0', 'shop.data-db'],
  ['shop', 'data-db-12', 'shop.data-db'],
  ['shop', 'uploads', undefined],
  ['', 'data-db-0', undefined],
])(
  "adds a group label and spread rules only for a PVC that is named like a StatefulSet's (PVC: %s/%s)",
  (namespace, claim, set) => {
    const { labels, rules } = statefulSetSpread(namespace, claim)
    expect(labels).toEqual(set === undefined ? {} : { 'csi.keelson.io/set': set })
    expect(rules?.affinities.map(({ labelSelector }) => labelSelector)).toEqual(
      set && Array(2).fill(`csi.keelson.io/set=${set}`),
    )
  },
)

it('derives different StatefulSet labels for long PVC names that share a prefix', () => {
  const [one, other] = ['a', 'b'].map((end) =>
    statefulSetSpread('shop', `${'x'.repeat(70)}${end}-0`),
  )

  expect(one).not.toEqual(other)
  expect(one!.labels['csi.keelson.io/set']).toHaveLength(40)
})
