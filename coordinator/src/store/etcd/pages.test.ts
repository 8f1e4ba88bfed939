import { describe, expect, it } from 'vitest'
import { firstPageRange, nextPageRange, type PageRange } from './pages.ts'
import { etcdKeyLayout } from './transactions.ts'

const LAYOUT = etcdKeyLayout('/k')

/** Pages through sorted keys; `counted` is how many keys etcd would have gone through. */
function readAll(keys: readonly string[], prefix: string, most: number) {
  const first = firstPageRange(LAYOUT, prefix, most)
  const read: string[] = []
  let counted = 0
  for (let span: PageRange | undefined = first; span;) {
    const { end, key, limit }: PageRange = span
    const within = keys.filter((one) => LAYOUT.records + one >= key && LAYOUT.records + one < end)
    const page = within.slice(0, limit)
    read.push(...page)
    counted += within.length

    const kvs = page.map((one) => ({ key: Buffer.from(LAYOUT.records + one), value: Buffer.of(1) }))
    span = nextPageRange(LAYOUT, first, span, { kvs, more: within.length > limit }, most)
  }

  return { read, counted }
}

describe('paged reads from etcd', () => {
  const keys = ['a', 'a.', 'a/1', 'a/2', 'a/3/x', 'a0', 'ab/1', 'ab/2', 'b', 'c/', 'c/1', '~/~']

  it.each(['', 'a', 'a/', 'a/3', 'ab', 'c/', 'x'])(
    'return every record under the prefix "%s" exactly once',
    (prefix) => {
      const wanted = keys.filter((key) => key.startsWith(prefix))
      for (const most of [1, 2, 3, 5, 100]) expect(readAll(keys, prefix, most).read).toEqual(wanted)
    },
  )

  it('limit their key range, so that etcd does not count the keys of all other record kinds for each page', () => {
    const many = [...'abcde'].flatMap((kind) =>
      Array.from({ length: 200 }, (_, index) => `${kind}/${100 + index}`),
    )

    // 50,500 with one end for all pages.
    expect(readAll(many, '', 10).counted).toBeLessThan(13_000)
  })
})
