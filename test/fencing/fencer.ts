/** The fencer for tests: as a process, or one command at a time. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type { BmcCommand, BmcResult } from '@keelson/shared/model'
import { stringify } from 'yaml'
import { runBmcCommand } from '../../coordinator/src/nodes/fencer/command.ts'
import { readConfig } from '../../coordinator/src/nodes/fencer/config.ts'
import { type Access, type Program, start } from '../programs/index.ts'

async function writeConfig(directory: string, nodes: object): Promise<string> {
  const path = join(directory, 'bmcs.yaml')
  await writeFile(path, stringify({ defaults: { username: 'fencer' }, nodes }), { mode: 0o600 })
  return path
}

/** Starts keelson-fencer as "f1", with `nodes` as in its configuration file. */
export async function startFencer(
  directory: string,
  { authority, server, token }: Access,
  nodes: object,
): Promise<Program> {
  const caFile = join(directory, 'fencer-ca.pem')
  const tokenFile = join(directory, 'fencer-token')
  await writeFile(caFile, authority)
  await writeFile(tokenFile, token)

  const config = await writeConfig(directory, nodes)
  const files = ['--data', directory, '--config', config, '--ca', caFile, '--token-file', tokenFile]
  return start('deploy/bin/keelson-fencer', ['run', '--name', 'f1', '--server', server, ...files])
}

/** Runs a command for node "n1" with the real fence agents. */
export async function runOnBmc(
  directory: string,
  settings: object,
  command: Partial<BmcCommand>,
): Promise<BmcResult> {
  const [bmc] = await readConfig(await writeConfig(directory, { n1: settings }))
  const whole = { id: 1, node: 'n1', uuid: '', serial: '', timeoutMs: 120_000, ...command }
  return runBmcCommand(bmc!, whole, createLocalRunner(), new AbortController().signal)
}
