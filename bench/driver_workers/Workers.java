// java Workers.java USER COUNT URL...: the JDBC workers of bench/drivers, with one HikariCP pool for each route.
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.concurrent.locks.LockSupport;

public class Workers {
    static final long PAUSE_NS = 50_000_000;

    static void work(HikariDataSource pool, int route, int worker) {
        for (;;) {
            long began = System.currentTimeMillis();
            try (Connection connection = pool.getConnection(); Statement statement = connection.createStatement()) {
                statement.executeUpdate("INSERT INTO beats VALUES (" + worker + ")");
                System.out.println(route + " " + worker + " " + began + " " + System.currentTimeMillis());
            } catch (SQLException failure) {
                // The next attempt gets another connection.
            }
            LockSupport.parkNanos(PAUSE_NS);
        }
    }

    public static void main(String[] arguments) {
        for (int at = 2; at < arguments.length; at++) {
            HikariDataSource pool = new HikariDataSource();
            pool.setJdbcUrl(arguments[at]);
            pool.setUsername(arguments[0]);
            for (int number = 0; number < Integer.parseInt(arguments[1]); number++) {
                int route = at - 2;
                int worker = number;
                new Thread(() -> work(pool, route, worker)).start();
            }
        }
    }
}
