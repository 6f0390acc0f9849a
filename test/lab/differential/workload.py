"""Random schemas, DDL and writes, and the table checksums that the client saw after its last commit."""

from support.world import expect

MOST_TABLES = 5
# Column type: an expression of the row's id. Some depend on settings, the clock or chance, as applications' do.
COLUMNS = {
    "postgresql": {
        "bigint": "id * 7919", "numeric(30,12)": "id / 7.0", "real": "random()", "uuid": "gen_random_uuid()",
        "text": "repeat(md5(random()::text), id % 200)", "bytea": "decode(md5(id::text), 'hex')",
        "timestamptz": "clock_timestamp()", "jsonb": "jsonb_build_object('n', id)", "int[]": "ARRAY[id, NULL]"},
    "mariadb": {
        "INT": "WEEK('2021-01-01' + INTERVAL id DAY)", "DECIMAL(30,12)": "CONCAT(id / 7)", "DOUBLE": "RAND()",
        "FLOAT": "id / 7e0", "CHAR(36)": "UUID()", "TEXT CHARACTER SET utf8mb4": "REPEAT('é😀', id % 200)",
        "BLOB": "UNHEX(MD5(id))", "DATETIME(6)": "NOW(6)", "JSON": "JSON_OBJECT('n', id)"},
}
TABLE_OPTIONS = {
    "postgresql": ("", "WITH (fillfactor = 50)",
                   "PARTITION BY RANGE (id); CREATE TABLE {table}_rest PARTITION OF {table} DEFAULT"),
    "mariadb": ("", "ROW_FORMAT = COMPACT", "PARTITION BY HASH (id) PARTITIONS 2"),
}
REWRITE = {"postgresql": "VACUUM FULL {table}", "mariadb": "ALTER TABLE {table} FORCE"}
SERIES = {"postgresql": "generate_series({first}, {last}) AS id",
          "mariadb": "(SELECT seq AS id FROM seq_{first}_to_{last}) AS series",
          "mysql": "(SELECT n + {first} - 1 AS id FROM JSON_TABLE(CONCAT('[0', REPEAT(',0', {last} - {first}), ']'), "
                   "'$[*]' COLUMNS (n FOR ORDINALITY)) AS numbers) AS series"}
for common in (COLUMNS, TABLE_OPTIONS, REWRITE):
    common["mysql"] = common["mariadb"]


class Workload:
    def __init__(self, pair, draw):
        self.pair, self.draw, self.types = pair, draw, COLUMNS[pair.kind]
        self.tables = {}        # table: {column: type}
        self.counter = 0
        self.commit(self.create())

    def name(self, prefix):
        self.counter += 1
        return f"{prefix}{self.counter}"

    def create(self, options=None):
        table = self.name("t")
        self.tables[table] = {self.name("c"): kind for kind in self.draw.sample(list(self.types), 3)}
        columns = ", ".join(f"{name} {kind}" for name, kind in self.tables[table].items())
        options = (options or self.draw.choice(TABLE_OPTIONS[self.pair.kind])).format(table=table)
        return f"CREATE TABLE {table} (id INT PRIMARY KEY, {columns}) {options}; {self.insert(table)}"

    def drop(self, table):
        del self.tables[table]
        return f"DROP TABLE {table}"

    def add_column(self, table):
        name, kind = self.name("c"), self.draw.choice(list(self.types))
        self.tables[table][name] = kind
        return f"ALTER TABLE {table} ADD {name} {kind}"

    def insert(self, table):
        first = self.counter + 1
        self.counter += self.draw.choice((1, 20, 500))
        values = ", ".join(self.types[kind] for kind in self.tables[table].values())
        return f"INSERT INTO {table} SELECT id, {values} FROM " + SERIES[self.pair.kind].format(
            first=first, last=self.counter)

    def _change(self):
        table = self.draw.choice(list(self.tables))
        column, kind = self.draw.choice(list(self.tables[table].items()))
        some = f"WHERE id % 5 = {self.draw.randrange(5)}"
        return self.draw.choice((
            lambda: self.create() if len(self.tables) < MOST_TABLES else self.drop(table),
            lambda: self.add_column(table),
            lambda: f"CREATE INDEX {self.name('i')} ON {table} (id)",
            lambda: REWRITE[self.pair.kind].format(table=table),
            lambda: f"TRUNCATE {table}; {self.insert(table)}",
            lambda: f"UPDATE {table} SET {column} = {self.types[kind]} {some}",
            lambda: f"BEGIN; DELETE FROM {table} {some}; {self.insert(table)}; COMMIT",
            lambda: f"BEGIN; {self.insert(table)}; ROLLBACK",
            lambda: f"CREATE TEMPORARY TABLE held AS SELECT * FROM {table} {some}; DELETE FROM {table}; "
                    f"INSERT INTO {table} SELECT * FROM held; DROP TABLE held",
        ))()

    def write(self):
        changes = [self._change() for _ in range(self.draw.randint(1, 4))]
        self.commit(*changes, self.insert(self.draw.choice(list(self.tables))))

    def commit(self, *statements):
        self.acknowledged = sorted(self.pair.sql(";\n".join([*statements, self.query()])))

    def _checksum(self, table):
        if self.pair.kind == "postgresql":
            return f"md5(coalesce(string_agg({table}::text, ',' ORDER BY id), ''))"
        # A FLOAT prints with fewer digits than it stores.
        values = ", ".join(f"IFNULL(MD5({name}{' + 0e0' if kind == 'FLOAT' else ''}), '-')"
                           for name, kind in self.tables[table].items())
        return f"IFNULL(SUM(CRC32(CONCAT(id, {values}))), 0)"

    def query(self):
        """One row per table: name, number of rows, checksum."""
        return " UNION ALL ".join(f"SELECT '{table}', count(*), {self._checksum(table)} FROM {table}"
                                  for table in self.tables)

    def verify(self):
        compare("the primary", self.pair.sql(self.query()), self.acknowledged)


def compare(where, found, acknowledged):
    expect(sorted(found) == acknowledged,
           f"{where} has {[row for row in found if row not in acknowledged]}, "
           f"but the client committed {[row for row in acknowledged if row not in found]}")
