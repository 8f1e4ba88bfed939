/**
 * Issues the tokens of agents and keelson-kubernetes in a Helm installation, and stores them in
 * Secrets.
 */
export * from './run.ts'
