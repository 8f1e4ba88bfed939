import { describe, expect, it } from 'vitest'
import { adjustResource } from './adjust.ts'
import type { DrbdContext } from './context.ts'

const SHOWN = `resource data {
    net {
        sndbuf-size     \t1048576; # bytes
    }
    _this_host {
        volume 0 {
            disk {
                size            \t65536s; # bytes
            }
        }
    }
}
`

/** What the tools find in the file while they adjust, and what is in it afterwards. */
async function adjustFile(shown: string | undefined, wanted: string) {
  let [file, given] = [wanted, '']
  const context = {
    files: {
      pathOf: () => '',
      read: async () => file,
      async write(_name: string, text: string) {
        file = text
      },
    },
    tools: {
      setup: async () => shown,
      async adm() {
        given = file
      },
    },
    watch: { find: () => (shown === undefined ? undefined : {}) },
  }

  await adjustResource(context as unknown as DrbdContext, 'data')
  return { given, file }
}

describe('what runs is brought in line with its configuration', () => {
  const wanted = 'disk {\n    on-io-error detach;\n    size 65536k;\n  }'
  const asItIs = wanted.replace('65536k', '32768k')
  it.each([
    ['but keeps its size', SHOWN, asItIs],
    ['and gets a disk of the wanted size when it has none', 'resource data {\n}\n', wanted],
    ['and comes up with the wanted size', undefined, wanted],
  ])('%s', async (_, shown, given) => {
    expect(await adjustFile(shown, wanted)).toEqual({ given, file: wanted })
  })
})
