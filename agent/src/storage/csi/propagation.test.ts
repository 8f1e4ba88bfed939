/** The node plugin in real mount namespaces, below a shell that stands in for the kubelet. */
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runTool } from '../pools/file/testing.ts'

/** Publishes /dev/null as a block volume. */
const PUBLISH = `
  const { createNodeService } = await import('${join(import.meta.dirname, 'node-service.ts')}')
  const { execFileSync } = process.getBuiltinModule('child_process')
  const service = createNodeService({
    directory: process.argv[1] + '.records',
    runner: { run: ({ file, args }) => execFileSync(file, args) },
    find: () => ({ phase: 'Ready', devicePath: '/dev/null' }),
  })
  const volumeCapability = { accessType: { $case: 'block', value: {} }, accessMode: { mode: 1 } }
  await service
    .nodePublishVolume({ volumeId: 'data', targetPath: process.argv[1], readonly: true, volumeCapability, volumeContext: {} })
    .catch((error) => console.log(error.message))`

it.each([
  ['the same namespace', '', /^mounted$/],
  ['a pod with Bidirectional propagation', 'unshare -m --propagation unchanged', /^mounted$/],
  ['a private namespace', 'unshare -m', /mounts are private/],
  [
    'a systemd sandbox',
    'unshare -m --propagation slave unshare -m --propagation shared',
    /mounts are private/,
  ],
])(
  'publishes a volume only if the mount would be visible to the kubelet (agent running in %s)',
  async (_, wrapper, expected) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-csi-'))
    const init = `printf kubelet >/proc/1/comm
    mount -t tmpfs --make-shared none "$1"
    ${wrapper} "$0" --input-type=module -e "$2" "$1/pod"
    [ ! -c "$1/pod" ] || echo mounted`

    const args = ['-ec', init, process.execPath, directory.path, PUBLISH]
    expect(await runTool('unshare', '--pid', '--fork', '--mount-proc', 'sh', ...args)).toMatch(
      expected,
    )
  },
)
