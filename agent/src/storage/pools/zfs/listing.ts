/** Lists ZFS datasets. Any listing takes at least 50 ms, so concurrent callers share one. */
import { ifFound } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { runZfsTool } from './command.ts'
import { DATASET_COLUMNS, type Dataset, parseDatasets } from './dataset.ts'

const MAX_OUTPUT_BYTES = 64 * 1024 * 1024

/** Lists a dataset recursively, including snapshots. Empty if the dataset does not exist. */
export async function listTree(runner: CommandRunner, name: string): Promise<Dataset[]> {
  const types = 'filesystem,volume,snapshot'
  const args = ['list', '-Hp', '-r', '-t', types, '-o', DATASET_COLUMNS, name]
  const output = await ifFound(
    runZfsTool(runner, 'zfs', args, { maxOutputBytes: MAX_OUTPUT_BYTES }),
  )

  return parseDatasets(output ?? '')
}

/** Lists the named datasets, omitting any that do not exist. */
export async function listDatasets(
  runner: CommandRunner,
  names: readonly string[],
): Promise<Dataset[]> {
  const lists = names.map((name) =>
    ifFound(runZfsTool(runner, 'zfs', ['list', '-Hp', '-o', DATASET_COLUMNS, name])),
  )

  return (await Promise.all(lists)).flatMap((text) => parseDatasets(text ?? ''))
}
