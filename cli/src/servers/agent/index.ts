/** Checks, installs, upgrades and removes the agent of a server. */
export * from './agent-files.ts'
export * from './enrollment-steps.ts'
export * from './packed-agent.ts'
export * from './preflight.ts'
export * from './removal.ts'
export * from './service.ts'
export * from './survey.ts'
