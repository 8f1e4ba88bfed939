/** The check's shell script, on a directory that stands in for a server's root. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkNextKernel } from './next-kernel.ts'

/** The newest kernel is 6.1.0-10, because 6.1.0-11 has left only its modules behind. */
const KERNELS = {
  'boot/vmlinuz-6.1.0-9': '',
  'boot/vmlinuz-6.1.0-10': '',
  'lib/modules/6.1.0-9/drbd': '9.3.3',
  'lib/modules/6.1.0-11/drbd': '9.3.3',
}

const MODINFO = 'modinfo() { cat lib/modules/$2/$5; }'

it.each([
  ['drbd', '9.3.3', '9.2.19', /^$/],
  ['drbd', '8.4.11', '9.3.3', /^$/],
  ['drbd', '9.3.3', '8.4.11', /6\.1\.0-10, has DRBD 8\.4\.11 instead of 9\.3\.3/],
  ['drbd', '9.3.3', '', /has no DRBD module/],
  ['zfs', '2.1.11-1', '', /has no ZFS module/],
  ['other', '1', '', /^$/],
])(
  'reports a problem only if the next kernel lacks a suitable DRBD or ZFS module (loaded: %s %s, next kernel: "%s")',
  async (module, loaded, next, expected) => {
    const root = mkdtempSync(join(tmpdir(), 'keelson-kernel-'))
    onTestFinished(() => rmSync(root, { recursive: true }))

    const files = {
      ...KERNELS,
      [`sys/module/${module}/version`]: loaded,
      [`lib/modules/6.1.0-10/${module}`]: next,
    }

    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), content)
    }

    async function run(script: string): Promise<string> {
      const relative = script.replace(/\/(boot|lib|sys)\//g, '$1/')
      return execFileSync('sh', ['-c', MODINFO + relative], { cwd: root, stdio: 'pipe' }).toString()
    }

    expect(await checkNextKernel({ run })).toMatch(expected)
  },
)
