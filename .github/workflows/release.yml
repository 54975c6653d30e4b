# Builds, tests and publishes a release when a tag such as v1.2.0 is pushed. The publishing jobs run only after all tests
# have passed, and run no code from the project's dependencies. See docs/development/release.md for the setup.
# No job restores a cache, because any job on the default branch could have written to that cache.
# cspell:ignore pypa
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

concurrency:
  group: release

defaults:
  run:
    shell: bash

env:
  IMAGE: ${{ vars.CONTAINER_IMAGE }}

jobs:
  build:
    name: Build and test
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check the tag and the configuration
        run: |
          fail() { echo "::error::$1"; exit 1; }
          version=$(jq --raw-output .version package.json)
          [ "$GITHUB_REF_NAME" = "v$version" ] || fail "the tag is $GITHUB_REF_NAME, but package.json has version $version"
          grep --quiet --fixed-strings "## [$version]" CHANGELOG.md || fail "CHANGELOG.md has no section for $version"
          [[ "$IMAGE" =~ ^[a-z0-9.:-]+(/[a-z0-9._-]+){2,}$ ]] ||
            fail "set the repository variable CONTAINER_IMAGE to REGISTRY/OWNER/NAME, in lowercase and without a tag"
          for module in clients/go clients/go/gossipnode; do
            expected="module ${GITHUB_SERVER_URL#https://}/$GITHUB_REPOSITORY/$module"
            grep --quiet --fixed-strings --line-regexp --ignore-case "$expected" "$module/go.mod" ||
              fail "Go cannot download $module from this repository unless its go.mod has the line '$expected'"
          done
      - uses: ./.github/actions/setup
        with:
          node-version: 26
          cache: false
      - name: Run all checks and tests
        run: .ci/run
      - name: Build the packages and test that they install
        run: make release
      - name: Build the image and test that it becomes ready
        run: |
          docker build --file examples/containers/Dockerfile --tag peerster .
          docker run --rm peerster --version | grep --fixed-strings "${GITHUB_REF_NAME#v} "
          docker run --detach --name node peerster
          trap 'docker logs node; docker rm --force node' EXIT
          for _ in $(seq 60); do
            [ "$(docker inspect --format '{{.State.Health.Status}}' node)" = healthy ] && break
            sleep 1
          done
          [ "$(docker inspect --format '{{.State.Health.Status}}' node)" = healthy ]
          docker save --output release/image.tar peerster
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: |
            release/*.tgz
            release/*.whl
            release/*.tar.gz
            release/image.tar
          if-no-files-found: error

  npm:
    name: Publish the npm package
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/download-artifact@v8
        with:
          name: release
      # The registry rejects provenance unless the manifest names the repository that runs this workflow.
      - name: Add the repository to the manifest and publish
        run: |
          tar --extract --file peerster-*.tgz
          (cd package && npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git")
          find package -type f | tar --create --gzip --file package.tgz --files-from -
          npm publish ./package.tgz

  python:
    name: Publish the Python package
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: mkdir dist && mv ./*.whl ./*.tar.gz dist/
      - uses: pypa/gh-action-pypi-publish@release/v1

  go:
    name: Tag the Go modules
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      # The push fails if a tag already points to another commit, because a published Go version must never change.
      - name: Push one tag per module
        run: |
          git push --atomic origin \
            "HEAD:refs/tags/clients/go/$GITHUB_REF_NAME" "HEAD:refs/tags/clients/go/gossipnode/$GITHUB_REF_NAME"

  image:
    name: Publish the container image
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: Push the tested image
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          REGISTRY_TOKEN: ${{ secrets.REGISTRY_TOKEN || github.token }}
        run: |
          docker load --input image.tar
          docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_TOKEN"
          docker tag peerster "$IMAGE:${GITHUB_REF_NAME#v}"
          docker push "$IMAGE:${GITHUB_REF_NAME#v}"
