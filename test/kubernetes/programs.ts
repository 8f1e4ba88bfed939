/** Locates the Kubernetes programs that the suites start. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

const SIDECARS = /^(csi-|kwok|snapshot-controller$)/

/** The path of a program, which is fetched or built first if it is not there. */
export async function kubernetesProgram(name: string): Promise<string> {
  const get = join(import.meta.dirname, 'programs/get')
  const group = name === 'helm' ? name : SIDECARS.test(name) ? 'sidecars' : 'cluster'
  const { stdout } = await promisify(execFile)(get, [group])
  return join(stdout.trim(), name)
}

/** The program of an operator, which is built first if it is not there: a folder of a Go module. */
export async function operatorProgram(module: string, folder = '.', base = ''): Promise<string> {
  const get = join(import.meta.dirname, 'programs/operator')
  return (await promisify(execFile)(get, [module, folder, base])).stdout.trim()
}
