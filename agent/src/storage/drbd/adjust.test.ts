import { describe, expect, it } from 'vitest'
import { adjustResource } from './adjust.ts'
import type { DrbdContext } from './context.ts'
import { withoutRemoteReads } from './render.ts'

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

/** The content of the resource file during `drbdadm adjust`, and afterwards. */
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
    records: { all: () => [] },
    watch: { find: () => (shown === undefined ? undefined : {}) },
  }

  await adjustResource(context as unknown as DrbdContext, 'data')
  return { given, file }
}

describe('adjusting a DRBD resource', () => {
  const wanted = 'disk {\n    on-io-error detach;\n    size 65536k;\n  }'
  const asItIs = wanted.replace('65536k', '32768k')
  it.each([
    ['keeps the current size of an attached disk', SHOWN, asItIs],
    ['uses the desired size if no disk is attached', 'resource data {\n}\n', wanted],
    ['uses the desired size if the resource is down', undefined, wanted],
  ])('%s', async (_, shown, given) => {
    expect(await adjustFile(shown, wanted)).toEqual({ given, file: wanted })
  })
})

it("forbids remote reads during a hold, whatever the class's options say", () => {
  const text = '  net {\n    allow-remote-read yes;\n    protocol C;\n  }\n'
  expect(withoutRemoteReads(text)).toBe(text.replace('yes', 'no'))
})
