import { describe, expect, it } from 'vitest'
import type { CallContext } from './calls.ts'
import { withResponseLimit } from './response-size.ts'

const LIMIT = 1_000
const responseSerialize = (value: unknown) => Buffer.from(JSON.stringify(value))

interface Request {
  readonly pageSize?: number
  readonly from?: number
}

/** Pages of items of these sizes, 50 unless told; the first has a list that never shrinks. */
function listing(sizes: readonly number[], extra: readonly string[] = []) {
  return async ({ from = 0, pageSize }: Request) => {
    const items = sizes.slice(from, from + (pageSize || 50)).map((size) => 'x'.repeat(size))
    return { items, next: from + items.length, extra: from === 0 ? extra : [] }
  }
}

async function readAll(handler: ReturnType<typeof listing>, total: number, pageSize: number) {
  const lengths: number[] = []
  const pages: number[] = []
  while (lengths.length < total) {
    const answer = withResponseLimit({ responseSerialize }, handler, LIMIT)
    const { bytes } = await answer({ pageSize, from: lengths.length }, {} as CallContext)
    expect(bytes.length).toBeLessThanOrEqual(LIMIT)

    const { items } = JSON.parse(bytes.toString()) as { items: string[] }
    pages.push(items.length)
    lengths.push(...items.map(({ length }) => length))
  }

  return { lengths, pages }
}

describe('a page of a list response', () => {
  it.each([
    ['small items', Array(40).fill(10), []],
    ['large ones', Array(40).fill(300), []],
    ['one large one among small ones', [...Array(20).fill(10), 950, ...Array(20).fill(10)], []],
    ['items beside another list', Array(12).fill(200), Array(30).fill('aaaaaaaaaa')],
  ])(
    'of %s fits the size limit, and no item is lost',
    async (_, sizes: number[], extra: string[]) => {
      for (const pageSize of [0, 7, 1_000]) {
        expect((await readAll(listing(sizes, extra), sizes.length, pageSize)).lengths).toEqual(
          sizes,
        )
      }
    },
  )

  it('is shortened only if it exceeds the limit', async () => {
    expect((await readAll(listing(Array(40).fill(10)), 40, 0)).pages).toEqual([40])
  })
})

it('an oversized response that cannot be paged fails with an error that states its size', async () => {
  const refused = (handler: ReturnType<typeof listing>, request: Request) =>
    expect(withResponseLimit({ responseSerialize }, handler, LIMIT)(request, {} as CallContext))
      .rejects

  const error = {
    code: 'RESOURCE_EXHAUSTED',
    message: expect.stringMatching(/^the response has 2(.0)? KiB/),
  }

  await refused(listing([2_018]), { pageSize: 5 }).toMatchObject(error)
  await refused(listing([1_008, 1_007]), {}).toMatchObject(error)
})
