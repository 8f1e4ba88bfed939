/** Entry point of keelson-agent. */
import { exitWithError } from '@keelson/shared/flags'
import { help, type Invocation, parseInvocation } from './config/index.ts'

// No top-level await, because the packaged agent is a single CommonJS script.
void start()

async function start(): Promise<void> {
  try {
    process.exitCode = await main(parseInvocation(process.argv.slice(2), process.env))
  } catch (error) {
    exitWithError(error)
  }
}

/** Runs the command; what a command does not need is not loaded. */
async function main(invocation: Invocation): Promise<number> {
  const print = (text: string) => process.stdout.write(text)

  switch (invocation.command) {
    case 'help':
      print(help())
      return 0
    case 'version':
      print(`${(await import('./agent/index.ts')).AGENT_VERSION}\n`)
      return 0
    case 'inventory':
      await (await import('./commands/inventory.ts')).runInventoryCommand(invocation.args, print)
      return 0
    case 'record-fixture':
      await (await import('./commands/record.ts')).runRecordCommand(invocation.args, print)
      return 0
    // Which the agent starts itself, in other network namespaces.
    case 'hand-over': {
      const [address = '', port] = invocation.args
      await (await import('@keelson/shared/exec')).handOver({ address, port: Number(port) })
      return 0
    }
    case 'connect': {
      const [address = '', port] = invocation.args
      const { handOverConnection } = await import('@keelson/shared/exec')
      await handOverConnection({ address, port: Number(port) })
      return 0
    }
    case 'read-backup':
      return (await import('./storage/backups/index.ts')).serveReaderRequest()
    case 'watchdog': {
      const { runWatchdogCommand } = await import('./commands/watchdog.ts')
      runWatchdogCommand(invocation.args)
      return 0
    }
    case 'plan':
      await (await import('./commands/plan.ts')).runPlanCommand(invocation.options, print)
      return 0
    case 'run':
      return (await import('./commands/run.ts')).runAgent(invocation.options)
  }
}
