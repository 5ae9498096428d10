# Two groups of the same size, with alternating services.
services:
  meta1: &meta
    image: example.test/meta:1
    command: --peers meta1:1,meta2:1,meta3:1
  store1: &store
    image: example.test/store:1
  meta2: *meta
  store2: *store
  meta3: *meta
  store3: *store
