CREATE TABLE accounts (
    id integer PRIMARY KEY,
    owner text NOT NULL DEFAULT '{nobody}',
    balance integer NOT NULL
);
