/**
 * An isolated network for the ClickHouse operator, run by `unshare --net --mount`. Only the API
 * server is reachable. No supported ClickHouse server is available to the suites, so this answers
 * the operator's queries as an empty server would.
 */
import { execFileSync } from 'node:child_process'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { type Command, startContainer } from '../containers.ts'
import { type Place, relay } from './relay.ts'

/** The only argument, as JSON. */
export interface Network {
  /** Where the operator looks for the API server, and the socket that leads there. */
  readonly api: { readonly asked: Place; readonly real: Place }
  /** File that names are looked up in, instead of /etc/hosts. */
  readonly hosts: string
  /** What servers say that they are, such as "24.9.2.42". */
  readonly version: string
  readonly operator: Command
}

/** Where ClickHouse answers queries over HTTP. */
const PORT = 8123

const { api, hosts, operator, version }: Network = JSON.parse(process.argv[2] ?? '')
execFileSync('ip', ['link', 'set', 'lo', 'up'])
execFileSync('mount', ['--bind', hosts, '/etc/hosts'])
relay(api.asked, api.real)
createServer(async (request, response) => {
  response.end(answer(await text(request)))
}).listen(PORT, '127.0.0.1')

// However this process ends, the operator ends with it.
const args = ['--pdeathsig', 'KILL', operator.program, ...operator.args]
startContainer({ ...operator, program: 'setpriv', args })
process.once('SIGTERM', () => process.exit())

/** Column, type and row; of tables there is no row. */
function answer(query: string): string {
  if (/^select 1$/i.test(query)) return '1\nUInt8\n1\n'
  if (query.includes('version()')) return `version\nString\n${version}\n`

  // Each server knows the cluster that it belongs to.
  if (query.includes('system.clusters')) return 'count\nUInt64\n1\n'
  if (/^\s*SELECT\s+(count|sum)\(/.test(query)) return 'count\nUInt64\n0\n'
  return /^\s*SELECT\b/.test(query) ? 'name\nString\n' : ''
}
