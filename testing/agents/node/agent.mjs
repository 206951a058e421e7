// The agent in Node. ../README.md describes its roles, each of which runs when it is imported.

await import(`./${process.argv[2]}.mjs`)
