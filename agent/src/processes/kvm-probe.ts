/** Checks that KVM runs guest code on the CPU. Some clouds offer a /dev/kvm that does not. */
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, findTool } from '@keelson/shared/exec'

const QEMU = 'qemu-system-x86_64'
const ROM_BYTES = 0x10000
const RESET_VECTOR = 0xfff0
const PROGRAM = [
  [0xea, 0xf5, 0xff, 0x00, 0xf0], // ljmp to the next instruction
  [0xd9, 0xe8], // fld1, which KVM's instruction emulator does not implement
  [0xb0, 42], // mov $42, %al
  [0xe6, 0xf4], // out %al, $0xf4
].flat()

/** How isa-debug-exit encodes the value that the program writes. */
const EXIT_CODE = 42 * 2 + 1

/**
 * Tests whether the accelerator works, by booting QEMU from a BIOS image of four instructions.
 * Those make QEMU exit with `EXIT_CODE` through its debug exit device. Throws on any other result.
 */
export async function runTestGuest(
  accelerator: 'kvm' | 'tcg',
  directory: string,
  runner: CommandRunner,
  signal: AbortSignal,
): Promise<void> {
  // An agent in a container may have only virsh, and must trust libvirt.
  if ((await findTool(QEMU)) === undefined) return

  const rom = Buffer.alloc(ROM_BYTES)
  rom.set(PROGRAM, RESET_VECTOR)

  const path = join(directory, 'kvm-probe.rom')
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await writeFile(path, rom)

  const machine = ['-machine', 'q35', '-accel', accelerator, '-m', '16', '-bios', path]
  const devices = ['-nodefaults', '-display', 'none', '-device', 'isa-debug-exit,iobase=0xf4']
  try {
    await runner.run({
      file: QEMU,
      args: ['-no-user-config', '-no-reboot', ...machine, ...devices],
      acceptExitCodes: [EXIT_CODE],
      // After a KVM internal error, QEMU pauses instead of exiting.
      stallMs: 10_000,
      timeoutMs: 60_000,
      signal,
    })
  } finally {
    await rm(path, { force: true })
  }
}

/** Whether the test failed because KVM stopped the guest, after which QEMU dumps its registers. */
export function isKvmFault(error: unknown): boolean {
  return error instanceof KeelsonError && error.details.some((line) => line.startsWith('EFER='))
}
