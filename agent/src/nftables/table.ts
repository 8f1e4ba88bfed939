/** Loads, restores and removes one table of the family "inet". */
import { type CommandRunner, findTool } from '@keelson/shared/exec'

/** All methods are idempotent. */
export interface TableKeeper {
  /** Replaces the table's chains in one transaction, unless the kernel still has exactly these. */
  ensure(chains: string): Promise<void>
  /** Replaces them in any case, which restarts the timeouts of set elements. */
  reload(chains: string): Promise<void>
  remove(): Promise<void>
}

const TIMEOUT_MS = 60_000

/** Changes nothing until it is called. */
export function createTableKeeper(runner: CommandRunner, name: string): TableKeeper {
  const table = `table inet ${name}`
  /** nft rewrites rules as it loads them, so they can only be compared with an earlier listing. */
  let loaded: { readonly chains: string; readonly listing: string } | undefined

  /** Empty if the table does not exist. */
  async function list(): Promise<string> {
    const args = ['--stateless', 'list', table]
    const call = { file: 'nft', args, acceptExitCodes: [0, 1], timeoutMs: TIMEOUT_MS }
    return (await runner.run(call)).stdout
  }

  async function replace(content: string): Promise<void> {
    const input = `${table}\ndelete ${table}\n${content}`
    await runner.run({ file: 'nft', args: ['-f', '-'], input, timeoutMs: TIMEOUT_MS })
  }

  async function reload(chains: string): Promise<void> {
    loaded = undefined
    await replace(`${table} {\n${chains}\n}\n`)
  }

  return {
    reload,
    async ensure(chains) {
      if (loaded?.chains === chains && loaded.listing === (await list())) return

      await reload(chains)

      // A flush at this moment must not make the missing table look intact.
      const listing = await list()
      loaded = listing === '' ? undefined : { chains, listing }
    },
    async remove() {
      loaded = undefined
      if ((await findTool('nft')) && (await list()) !== '') await replace('')
    },
  }
}
