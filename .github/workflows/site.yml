# Publishes the manual. In the repository's settings, Pages must serve the branch gh-pages.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions: {}

concurrency: site

jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/linux
      - name: Build the site
        run: |
          sudo apt-get update && sudo apt-get install --yes doxygen
          make docs
      - name: Replace the branch gh-pages
        working-directory: build/site/html
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          touch .nojekyll
          gh auth setup-git
          git init --quiet --initial-branch=gh-pages
          git add --all
          git -c user.name="$GITHUB_ACTOR" -c user.email= commit --quiet --message="Build the site from $GITHUB_SHA"
          git push --force "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" gh-pages
