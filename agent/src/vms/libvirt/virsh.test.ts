/** Tests the real virsh against libvirt's test driver. */
import { execFileSync } from 'node:child_process'
import { systemClock } from '@keelson/shared/runtime'
import { expect, it, onTestFinished } from 'vitest'
import { openVirsh, type VirshCommand } from './virsh.ts'

function open(uri = 'test:///default') {
  const virsh = openVirsh(uri, systemClock)
  onTestFinished(virsh.close)
  return (...commands: VirshCommand[]) => virsh.run(commands, 60_000)
}

it('reuses one virsh process for successive commands, even after an error', async () => {
  const run = open()
  await run(['suspend', 'test'])
  await expect(run(['dominfo', 'none'])).rejects.toMatchObject({ code: 'NOT_FOUND' })
  await expect(run(['dominfo', '--none'])).rejects.toThrow("doesn't support option --none")

  // The test driver's state lasts only as long as the virsh process.
  expect(await run(['domstate', 'test'], ['domid', 'test'])).toBe('paused\n1\n')
})

it('passes arguments to virsh literally, and rejects control characters', async () => {
  const run = open()
  for (const word of ["it's; destroy test", '"a" \\ #b', 'größe', 'x'.repeat(500)]) {
    expect(await run(['echo', word])).toBe(word)
  }

  await expect(run(['echo', 'a\ndestroy test'])).rejects.toThrow('cannot pass')
})

it('names the package to install when libvirt finds no UEFI firmware', async () => {
  const failing = ['echo', '--err', "Unable to find any firmware to satisfy 'efi'"]
  await expect(open()(failing)).rejects.toMatchObject({
    message: 'the node has no suitable UEFI firmware',
    details: ['on the node: apt-get install ovmf', failing[2]],
  })
})

it('reports a lost connection when virsh dies without a message', async () => {
  const run = open()
  await run(['list'])
  execFileSync('pkill', ['-PIPE', '--parent', String(process.pid), '--exact', 'virsh'])
  await expect(run(['list'])).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    message: 'lost the connection to libvirt: virsh was ended by SIGPIPE',
  })
})

it('throws UNAVAILABLE if libvirt is unreachable', async () => {
  const run = open('qemu+unix:///system?socket=/nonexistent/libvirt-sock')
  const away = { code: 'UNAVAILABLE', message: expect.stringContaining('failed to connect') }
  await expect(run(['list'])).rejects.toMatchObject(away)
})
