/**
 * Writes one configuration file per DRBD resource, so an error in one cannot affect the others. The
 * files hold secrets and are private. The tools get a two-line file that includes one resource and
 * disables prompts.
 */
import { readFile, unlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import { ifExists } from '../pools/index.ts'
import { DISCONNECTED_SCRIPT } from './disconnected-handler.ts'
import type { DrbdTools } from './tools.ts'

/** The configuration of a batch of resources. It cannot collide: volume names have no dots. */
export const BATCH_FILE = 'several.at.once.conf'

/** Configuration files of this node's resources. */
export interface ConfigFiles {
  /** The path of the script that DRBD runs when a connection ends. */
  readonly handlerScript: string
  writeHandlerScript(): Promise<void>

  /** The path to pass to `drbdadm -c` for one resource. */
  pathOf(name: string): string
  /** Writes one file that includes all of these resources, and returns its path. */
  writeBatch(names: readonly string[]): Promise<string>
  /** The applied configuration, or undefined. */
  read(name: string): Promise<string | undefined>
  /** Throws INVALID_ARGUMENT if `drbdadm` rejects `text`. The applied configuration is kept. */
  check(name: string, text: string, signal?: AbortSignal): Promise<void>
  write(name: string, text: string): Promise<void>
  remove(name: string): Promise<void>
}

/**
 * Manages two files per resource in `directory`, which must exist: `NAME.res` defines the resource,
 * and `NAME.conf` is a wrapper for `drbdadm -c` that includes it.
 */
export function createConfigFiles(directory: string, tools: DrbdTools): ConfigFiles {
  const pathOf = (name: string) => join(directory, `${name}.conf`)
  const resourcePathOf = (name: string) => join(directory, `${name}.res`)
  const renderWrapper = (...names: readonly string[]) =>
    [
      'global { usage-count no; }',
      ...names.map((name) => `include "${resourcePathOf(name)}";`),
      '',
    ].join('\n')

  const handlerScript = join(directory, 'disconnected.sh')
  const writeHandlerScript = () => writeIfChanged(handlerScript, DISCONNECTED_SCRIPT, 0o600)

  return {
    handlerScript,
    writeHandlerScript,
    pathOf,

    async writeBatch(names) {
      const path = join(directory, BATCH_FILE)
      await writeFile(path, renderWrapper(...names), { mode: 0o600 })
      return path
    },
    read: (name) => ifExists(readFile(resourcePathOf(name), 'utf8')),
    async check(name, text, signal) {
      // This cannot collide with another volume's files, because volume names have no dots.
      const draft = join(directory, `${name}.draft`)
      await writeFileDurably(draft, `global { usage-count no; }\n${text}`)

      try {
        // `-d` makes this a dry run, which changes nothing in the kernel.
        await tools.adm(draft, ['-d', 'up', name], { signal, failureCode: 'INVALID_ARGUMENT' })
      } catch (error) {
        if (!(error instanceof KeelsonError) || error.code !== 'INVALID_ARGUMENT') throw error

        const details = error.details.filter((line) => !line.startsWith('command: '))
        const problem = `the configuration of volume ${name} is not accepted by DRBD's tools`
        throw new KeelsonError('INVALID_ARGUMENT', problem, { details })
      } finally {
        await unlink(draft)
      }
    },
    async write(name, text) {
      await writeHandlerScript()

      // The wrapper goes first, so that it exists whenever `read` finds the resource file.
      await writeFileDurably(pathOf(name), renderWrapper(name))
      await writeFileDurably(resourcePathOf(name), text)
    },
    async remove(name) {
      for (const path of [resourcePathOf(name), pathOf(name)]) await ifExists(unlink(path))
    },
  }
}

/**
 * Makes the resources visible to the host's tools, so that `drbdadm status` works for
 * administrators and udev names the devices. Returns the reason if the write fails, or undefined.
 */
export async function writeHostInclude(
  path: string,
  directory: string,
): Promise<string | undefined> {
  const text = `# Written by the agent of Keelson.\ninclude "${directory}/*.res";\n`
  try {
    await writeIfChanged(path, text, 0o644)

    return undefined
  } catch (error) {
    return `${path} cannot be written, so drbdadm does not show the volumes: ${String(error)}`
  }
}

async function writeIfChanged(path: string, text: string, mode: number): Promise<void> {
  const currentText = await ifExists(readFile(path, 'utf8'))
  if (currentText !== text) await writeFileDurably(path, text, { mode })
}
