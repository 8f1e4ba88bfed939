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
import type { DrbdTools } from './tools.ts'

/** Configuration of the resources that come up together. No volume has a dot in its name. */
export const BATCH_FILE = 'several.at.once.conf'

/** Configuration files of this node's resources. */
export interface ConfigFiles {
  /** What the tools are given for one resource. */
  pathOf(name: string): string
  /** Writes what the tools are given for several at once, and returns its path. */
  gather(names: readonly string[]): Promise<string>
  /** The applied configuration, or undefined. */
  read(name: string): Promise<string | undefined>
  /** Raises INVALID_ARGUMENT when the tools do not accept `text`; the applied one stays. */
  check(name: string, text: string, signal?: AbortSignal): Promise<void>
  write(name: string, text: string): Promise<void>
  remove(name: string): Promise<void>
}

/** Files in `directory`, which exists. */
export function createConfigFiles(directory: string, tools: DrbdTools): ConfigFiles {
  const pathOf = (name: string) => join(directory, `${name}.conf`)
  const resourceOf = (name: string) => join(directory, `${name}.res`)
  const wrap = (...names: readonly string[]) =>
    [
      'global { usage-count no; }',
      ...names.map((name) => `include "${resourceOf(name)}";`),
      '',
    ].join('\n')

  return {
    pathOf,
    async gather(names) {
      const path = join(directory, BATCH_FILE)
      await writeFile(path, wrap(...names), { mode: 0o600 })
      return path
    },
    read: (name) => ifExists(readFile(resourceOf(name), 'utf8')),
    async check(name, text, signal) {
      // No volume has a dot in its name.
      const draft = join(directory, `${name}.draft`)
      await writeFileDurably(draft, `global { usage-count no; }\n${text}`)

      try {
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
      // In this order a resource that can be read is one that the tools can be given.
      await writeFileDurably(pathOf(name), wrap(name))
      await writeFileDurably(resourceOf(name), text)
    },
    async remove(name) {
      for (const path of [resourceOf(name), pathOf(name)]) await ifExists(unlink(path))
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
    const before = await ifExists(readFile(path, 'utf8'))
    if (before !== text) await writeFileDurably(path, text, { mode: 0o644 })
    return undefined
  } catch (error) {
    return `${path} cannot be written, so drbdadm does not show the volumes: ${String(error)}`
  }
}
